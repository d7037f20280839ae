using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using OrleansKv.Commands.Data.FromRedis.Rdb;
using OrleansKv.Security;

namespace OrleansKv.Commands.Data.FromRedis;

/// <summary>The files in PEM for a server with TLS: its authority, and the client's certificate with its key.</summary>
internal sealed record RedisTls(string? Authority, string? Certificate, string? Key)
{
    public SslClientAuthenticationOptions For(string host)
    {
        try
        {
            var options = AuthorityFile.ForHttps(Authority, "--redis-ca");
            options.TargetHost = host;
            if (Certificate is null) return options;
            using var read = X509Certificate2.CreateFromPemFile(Certificate, Key);
            // Windows cannot use a key that is only in memory.
            var own = X509CertificateLoader.LoadPkcs12(read.Export(X509ContentType.Pkcs12), null);
            var chain = PemCertificates.Read(File.ReadAllText(Certificate));
            options.ClientCertificateContext = SslStreamCertificateContext.Create(own, chain, offline: true);
            return options;
        }
        catch (Exception exception) when (exception is ArgumentException or CryptographicException or IOException)
        {
            throw new CommandException($"A file for TLS cannot be used: {exception.Message}");
        }
    }
}

/// <summary>A reply in RESP2: an error, an array, or else a string or number as text.</summary>
internal sealed record RedisReply(RdbString Value, RedisReply[] Items, string? Error = null)
{
    public string Text => Value.Text;

    public long? Number => long.TryParse(Value.Bytes, CultureInfo.InvariantCulture, out var number) ? number : null;

    /// <summary>Of a map, which RESP2 sends as an array of names and values.</summary>
    public RedisReply? FieldOf(string name) => Items.SkipWhile(item => item.Text != name).ElementAtOrDefault(1);
}

/// <summary>
/// A blocking connection to a Redis. Client libraries hold a whole reply in memory, and have no SYNC. A failure of the connection is an
/// <see cref="IOException"/>.
/// </summary>
internal sealed class RedisConnection : IDisposable
{
    private const int SilenceMilliseconds = 30_000;
    private const int MaxLineBytes = 4_096, MaxTextBytes = 4 << 20, MaxItems = 1_000_000, MaxDepth = 8;

    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp)
    {
        NoDelay = true,
        ReceiveTimeout = SilenceMilliseconds,
        SendTimeout = SilenceMilliseconds,
    };

    private readonly RedisUrl _url;
    private readonly CancellationTokenRegistration _cancellation;
    private readonly MemoryStream _commands = new();
    private Stream _stream = Stream.Null;

    private RedisConnection(RedisUrl url, CancellationToken cancellationToken) =>
        (_url, _cancellation) = (url, cancellationToken.Register(_socket.Dispose));

    /// <summary>For replies that may be too large for memory.</summary>
    public Stream Input { get; private set; } = Stream.Null;

    public static async Task<RedisConnection> OpenAsync(RedisUrl url, RedisTls tls, CancellationToken cancellationToken)
    {
        var connection = new RedisConnection(url, cancellationToken);
        try
        {
            await connection.ConnectAsync(tls);
            connection.LogIn();
            return connection;
        }
        catch (Exception exception)
        {
            connection.Dispose();
            cancellationToken.ThrowIfCancellationRequested();
            if (exception is SocketException or OperationCanceledException)
                throw new CommandException($"No Redis answers: {(exception is SocketException ? exception.Message : "Timed out")}.");
            if (exception is not (IOException or AuthenticationException)) throw;
            throw new CommandException($"The connection failed: {exception.Message.TrimEnd('.')}. " + (url.IsTls
                ? "Name a private authority with --redis-ca, and a client certificate with --redis-cert. Without TLS, use redis://."
                : "If the server has TLS, use rediss://."));
        }
    }

    public static IOException Unexpected() => new("The server does not answer as a Redis does.");

    /// <summary>For many small replies. From here on, a read must not ask for more bytes than will come: it might wait for them.</summary>
    public void BufferInput() => Input = new BufferedStream(_stream, 64 * 1024);

    public RedisReply Call(params string[] words)
    {
        Queue(Array.ConvertAll(words, Encoding.UTF8.GetBytes));
        return Read();
    }

    /// <summary>The command is sent with the next read.</summary>
    public void Queue(params byte[][] words)
    {
        _commands.Write(Encoding.ASCII.GetBytes($"*{words.Length}\r\n"));
        foreach (var word in words) _commands.Write([.. Encoding.ASCII.GetBytes($"${word.Length}\r\n"), .. word, .. "\r\n"u8]);
    }

    /// <summary>Of a string beyond the limit, only the beginning is kept.</summary>
    public RedisReply Read(int limit = MaxTextBytes) => Read(limit, depth: 0);

    /// <summary>The first line of a reply. Empty lines end a string, or keep the connection alive while a snapshot is made.</summary>
    public string ReadLine()
    {
        if (_commands.Length > 0) _commands.WriteTo(_stream);
        _commands.SetLength(0);
        for (List<byte> line = []; line.Count < MaxLineBytes;)
        {
            var next = Input.ReadByte();
            if (next < 0) throw new IOException("The server closed the connection.");
            if (next is not ('\r' or '\n')) line.Add((byte)next);
            if (next != '\n' || line.Count == 0) continue;
            var text = Encoding.UTF8.GetString([.. line]);
            return text[0] == '-' ? $"-{_url.Redact(text[1..])}" : text;
        }

        throw Unexpected();
    }

    /// <summary>The length that a line announces; -1 for null.</summary>
    public static long LengthOf(string line, char kind) =>
        line[0] == kind && long.TryParse(line.AsSpan(1), CultureInfo.InvariantCulture, out var length) && length >= -1
            ? length : throw Unexpected();

    public void CopyTo(Stream target, long count)
    {
        for (var buffer = new byte[Math.Clamp(count, 0, 64 * 1024)]; count > 0; count -= buffer.Length)
        {
            var part = buffer.AsSpan(0, (int)Math.Min(count, buffer.Length));
            Input.ReadExactly(part);
            target.Write(part);
        }
    }

    public void Dispose()
    {
        _cancellation.Dispose();
        _stream.Dispose();
        _socket.Dispose();
    }

    private RedisReply Read(int limit, int depth)
    {
        var line = ReadLine();
        if (line[0] == '-') return new(new([]), [], line[1..]);
        if (line[0] is '+' or ':') return new(new(Encoding.UTF8.GetBytes(line[1..])), []);
        if (line[0] == '*' && depth < MaxDepth && LengthOf(line, '*') is <= MaxItems and var count)
            return new(new([]), [.. Enumerable.Range(0, (int)Math.Max(count, 0)).Select(_ => Read(limit, depth + 1))]);
        var text = RdbString.RoomFor(Math.Max(LengthOf(line, '$'), 0), limit);
        Input.ReadExactly(text.Bytes);
        CopyTo(Stream.Null, text.Length - text.Bytes.Length);
        return new(text, []);
    }

    private async Task ConnectAsync(RedisTls tls)
    {
        var host = _url.Host.Trim('[', ']');
        using var timeout = new CancellationTokenSource(SilenceMilliseconds);
        await _socket.ConnectAsync(host, _url.Port, timeout.Token);
        _stream = _url.IsTls ? new SslStream(new NetworkStream(_socket)) : new NetworkStream(_socket);
        if (_stream is SslStream secure) await secure.AuthenticateAsClientAsync(tls.For(host), timeout.Token);
        Input = _stream;
    }

    private void LogIn()
    {
        var reply = _url.User is { } user ? Call("AUTH", user, _url.Password ?? "") : _url.Password is { } word ? Call("AUTH", word) : null;
        // An error may repeat a part of the arguments, so only its code is shown. A server without a password answers ERR.
        var (refusal, error) = (reply?.Error?.Split(' ')[0], Call("PING").Error);
        var isLockedOut = error?.StartsWith("NOAUTH", StringComparison.Ordinal) == true;
        if (refusal is not null && (isLockedOut || refusal != "ERR"))
            throw new CommandException($"The server refused the user or the password ({refusal}).");
        if (isLockedOut)
            throw new CommandException($"The server needs a password (NOAUTH). Put it in {RedisUrl.PasswordVariable}, or in the URL.");
        if (error?.Split(' ')[0] is not (null or "ERR" or "NOPERM")) throw new CommandException($"The server answered: {error}");
    }
}
