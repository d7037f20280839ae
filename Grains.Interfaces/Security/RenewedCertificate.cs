using System.Diagnostics.Metrics;
using System.Security.Cryptography;
using OrleansKv.Logging;

namespace OrleansKv.Security;

/// <summary>
/// A certificate that is read again every few seconds: files in a mounted volume, and those behind links, change without telling. New
/// connections get the new one. What cannot be used leaves the old one in its place.
/// </summary>
internal sealed class RenewedCertificate : IShownCertificate, IDisposable
{
    /// <summary>How soon a change is seen.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private static readonly Lock Counting = new();
    private static readonly List<RenewedCertificate> InUse = [];
    private static readonly ObservableGauge<double> Remaining = new Meter("OrleansKv").CreateObservableGauge(
        "kv.certificate.remaining", Measure, "s",
        "Time until the certificate that this process shows expires, by what it is for: https or cluster.");

    private readonly string _use;
    private readonly Func<HeldCertificate> _read;
    private readonly ILogger _logger;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private volatile HeldCertificate _current;
    private string? _trouble;

    /// <remarks><paramref name="use"/>: what it is for: <c>https</c> or <c>cluster</c>.</remarks>
    /// <exception cref="ArgumentException">It cannot be used; the message names the setting.</exception>
    public RenewedCertificate(string use, Func<HeldCertificate> read, ILogger logger, TimeProvider time)
    {
        (_use, _read, _logger, _time, _current) = (use, read, logger, time, read());
        if (_current.Begins > time.GetUtcNow() || _current.Expires < time.GetUtcNow())
            logger.LogNotValid(use, _current.Begins, _current.Expires);
        lock (Counting) InUse.Add(this);
        _timer = time.CreateTimer(_ => Look(), null, Interval, Timeout.InfiniteTimeSpan);
    }

    /// <summary>The one that new connections get.</summary>
    public HeldCertificate Current => _current;

    public string Use => _use;

    public DateTimeOffset ValidUntil => _current.ChainExpires ?? _current.Expires;

    public void Dispose()
    {
        _timer.Dispose();
        lock (Counting) InUse.Remove(this);
    }

    private void Look()
    {
        try
        {
            var read = _read();
            if (!read.IsSameAs(_current))
            {
                if (read.Begins > _time.GetUtcNow()) throw new ArgumentException($"The new one is valid from {read.Begins:u} only.");
                if (read.Expires < _time.GetUtcNow()) throw new ArgumentException($"The new one has expired at {read.Expires:u}.");
                _current = read;
                _logger.LogRenewed(_use, read.Expires);
            }

            _trouble = null;
        }
        catch (Exception exception) when (exception is ArgumentException or CryptographicException)
        {
            // The same trouble is told once.
            if (_trouble == exception.Message) return;
            _trouble = exception.Message;
            _logger.LogKept(_use, _current.Expires, exception.Message);
        }
        finally
        {
            _timer.Change(Interval, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>Nodes of one process that have the same certificate, or several, are told as one: by that which expires first.</summary>
    private static List<Measurement<double>> Measure()
    {
        lock (Counting)
        {
            return [.. InUse.GroupBy(static each => each._use, StringComparer.Ordinal).Select(static same => new Measurement<double>(
                same.Min(static each => (each._current.Expires - each._time.GetUtcNow()).TotalSeconds),
                new KeyValuePair<string, object?>("kv.certificate", same.Key)))];
        }
    }
}
