using System.Diagnostics.Metrics;
using System.Security.Cryptography;

namespace OrleansKv.Security;

/// <summary>
/// A certificate that is read again every few seconds: files in a mounted volume, and those behind links, change without telling. New
/// connections get the new one. What cannot be used leaves the old one in its place.
/// </summary>
internal sealed class RenewedCertificate : IDisposable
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

/// <summary>
/// The log messages of security. They stand in one class, because .NET's generator writes several classes in an order that
/// changes from build to build. The package would then not have the same bytes each time.
/// </summary>
internal static partial class SecurityLog
{
    [LoggerMessage(5200, LogLevel.Information, "The certificate for {Use} was renewed. It is valid until {Expires:u}.")]
    public static partial void LogRenewed(this ILogger logger, string use, DateTimeOffset expires);

    [LoggerMessage(
        5201, LogLevel.Warning,
        "The certificate for {Use} stays the one that is valid until {Expires:u}, because what its files have now cannot be used. "
        + "{Reason}")]
    public static partial void LogKept(this ILogger logger, string use, DateTimeOffset expires, string reason);

    [LoggerMessage(
        5202, LogLevel.Warning, "The certificate for {Use} is valid from {Begins:u} to {Expires:u}. Others refuse it now.")]
    public static partial void LogNotValid(this ILogger logger, string use, DateTimeOffset begins, DateTimeOffset expires);

    [LoggerMessage(
        5203, LogLevel.Warning,
        "{Peer} was refused: it does not use TLS, and this process does. It needs Kv:Tls, as all of the cluster do.")]
    public static partial void LogPlainCaller(this ILogger logger, string peer);

    [LoggerMessage(5204, LogLevel.Warning, "{Peer} was refused: {Reason}")]
    public static partial void LogRefused(this ILogger logger, string peer, string reason);

    [LoggerMessage(
        5208, LogLevel.Warning,
        "{Peer} ended a connection before TLS began. Unless it was about to stop, it has none: "
        + "set Kv:Tls on all of the cluster, or on none.")]
    public static partial void LogNoAnswer(this ILogger logger, string peer);
}
