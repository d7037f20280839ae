using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Connections;
using OrleansKv.Identity;
using OrleansKv.Security;
using OrleansKv.Time;

namespace OrleansKv.Seeds;

/// <summary>
/// Carries address exchanges: one request and one reply on a connection to a silo port or a gateway port, inside TLS if the port has it.
/// Each is one of the <see cref="Frames"/>.
/// </summary>
internal sealed class AddressWire
{
    public const int MaxRequestBytes = 8 * 1024;
    public const int MaxReplyBytes = 4 * 1024 * 1024;

    /// <summary>The longest time for an exchange, with connecting and the TLS handshake.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    /// <summary>How long a caller may hold a connection without finishing its request.</summary>
    public static readonly TimeSpan CallerTimeout = TimeSpan.FromSeconds(10);

    private readonly ConnectionDelegate _pipeline;

    /// <param name="services">The services that middleware needs.</param>
    /// <param name="addMiddleware">Adds what Orleans' own outbound connections go through, such as TLS.</param>
    public AddressWire(IServiceProvider services, Action<IConnectionBuilder> addMiddleware)
    {
        var builder = new ConnectionBuilder(services);
        addMiddleware(builder);
        _pipeline = builder.Run(static connection => ((Call)connection).RunAsync()).Build();
    }

    /// <summary>Orleans begins a connection with a length of at most 1,024. These bytes are no such length.</summary>
    private static readonly byte[] Magic = "OKVA"u8.ToArray();

    /// <summary>True for the caller's connection of an exchange, false for one of Orleans.</summary>
    public static bool IsExchange(ConnectionContext connection) => connection is Call;

    /// <summary>True for the caller's connection of <see cref="ProbeAsync"/>.</summary>
    public static bool IsProbe(ConnectionContext connection) => connection is Call { IsProbe: true };

    /// <inheritdoc cref="Frames.BeginsWithAsync"/>
    public static Task<bool> BeginsExchangeAsync(PipeReader input, CancellationToken cancellationToken) =>
        Frames.BeginsWithAsync(input, Magic, cancellationToken);

    /// <summary>Whether an exception only says that the other side is away, too slow, or does not speak this protocol.</summary>
    public static bool IsFailure(Exception exception) =>
        exception is IOException or SocketException or OperationCanceledException or AuthenticationException or ObjectDisposedException;

    /// <summary>A failure as a sentence.</summary>
    public static string ReasonOf(Exception exception) =>
        exception is OperationCanceledException ? "No answer came in time." : $"{exception.Message.TrimEnd('.')}.";

    /// <summary>Answers a connection that begins an exchange. Any other connection goes to <paramref name="next"/> untouched.</summary>
    public static async Task AnswerAsync(
        ConnectionContext connection, ConnectionDelegate next, Func<AddressMessage, Task<AddressMessage>> answer)
    {
        var input = connection.Transport.Input;
        using (var overdue = new CancellationTokenSource(CallerTimeout))
        {
            if (await BeginsExchangeAsync(input, overdue.Token))
            {
                var reply = await answer(await ReadAsync(input, MaxRequestBytes, overdue.Token));
                await WriteAsync(connection.Transport.Output, reply, overdue.Token);
                await Frames.AwaitCloseAsync(input, overdue.Token);
                return;
            }
        }

        await next(connection);
    }

    /// <summary>Sends a request and returns the reply. See <see cref="IsFailure"/> for what it throws.</summary>
    public Task<AddressMessage> AskAsync(IPEndPoint target, AddressMessage request, CancellationToken cancellationToken)
    {
        return CallAsync(target, isProbe: false, ExchangeAsync, cancellationToken);

        async Task<AddressMessage> ExchangeAsync(IDuplexPipe transport, CancellationToken overdue)
        {
            await WriteAsync(transport.Output, request, overdue);
            return await ReadAsync(transport.Input, MaxReplyBytes, overdue);
        }
    }

    /// <summary>Talks on a connection that skips the authentication of peers. See <see cref="IsFailure"/> for what it throws.</summary>
    public Task<T> ProbeAsync<T>(
        IPEndPoint target, Func<IDuplexPipe, CancellationToken, Task<T>> talk, CancellationToken cancellationToken) =>
        CallAsync(target, isProbe: true, talk, cancellationToken);

    internal static Task WriteAsync(PipeWriter output, AddressMessage message, CancellationToken cancellationToken) =>
        Frames.WriteAsync(output, Magic, message, AddressJson.Default.AddressMessage, cancellationToken);

    /// <exception cref="IOException">The bytes are no message, or it is too long.</exception>
    internal static async Task<AddressMessage> ReadAsync(PipeReader input, int maxBytes, CancellationToken cancellationToken) =>
        await Frames.ReadAsync(input, Magic, AddressJson.Default.AddressMessage, maxBytes, cancellationToken) is { IsValid: true } message
            ? message
            : throw Frames.NotValid();

    private async Task<T> CallAsync<T>(
        IPEndPoint target, bool isProbe, Func<IDuplexPipe, CancellationToken, Task<T>> talk, CancellationToken cancellationToken)
    {
        using var overdue = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        overdue.CancelAfter(Timeout);
        using var socket = new Socket(target.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(target, overdue.Token);
        Task<T>? talking = null;
        await using var call = new Call(socket, transport => talking = talk(transport, overdue.Token), overdue.Token) { IsProbe = isProbe };
        await using (overdue.Token.Register(call.Abort)) await _pipeline(call);
        return await (talking ?? throw new IOException("The TLS handshake failed."));
    }

    /// <summary>The caller's connection, with its one exchange.</summary>
    private sealed class Call : DefaultConnectionContext
    {
        private readonly NetworkStream _stream;
        private readonly Func<IDuplexPipe, Task> _talk;

        public Call(Socket socket, Func<IDuplexPipe, Task> talk, CancellationToken overdue)
        {
            (_stream, _talk) = (new NetworkStream(socket, ownsSocket: true), talk);
            (LocalEndPoint, RemoteEndPoint) = (socket.LocalEndPoint, socket.RemoteEndPoint);
            Items[ClusterTls.GivenUp] = overdue;
            Transport = new DuplexPipe(PipeReader.Create(_stream), PipeWriter.Create(_stream));
        }

        public bool IsProbe { get; init; }

        public Task RunAsync() => _talk(Transport);

        public override void Abort(ConnectionAbortedException abortReason) => _stream.Dispose();
    }
}

/// <summary>Where one process of a node listens. Only that process changes it.</summary>
/// <param name="Node">The node's name.</param>
/// <param name="Endpoint">The IP address and the silo port.</param>
/// <param name="Generation">Orleans' number for the process: the second in which it started.</param>
/// <param name="GatewayPort">The port for Orleans clients.</param>
/// <param name="Version">The highest one of a name counts. It is Unix time in milliseconds, or more if that was used already.</param>
/// <param name="State">What the process last said of itself. A killed process stays <see cref="ProcessState.Running"/>.</param>
/// <param name="Rival">The <see cref="Process"/> with the same name whose version this one last had to exceed.</param>
internal sealed record NodeAddress(
    string Node, string Endpoint, int Generation, int GatewayPort, long Version, ProcessState State, string? Rival = null)
{
    /// <summary>Tells the processes of a node apart.</summary>
    internal string Process => $"{Endpoint}@{Generation}";

    internal IPEndPoint Silo => IPEndPoint.Parse(Endpoint);

    internal IPEndPoint Gateway => new(Silo.Address, GatewayPort);

    internal bool IsValid =>
        Node.Length > 0 && AddressMessage.IsShortText(Node) && AddressMessage.IsShortText(Rival)
        && IPEndPoint.TryParse(Endpoint, out var silo) && silo.Port > 0 && silo.ToString() == Endpoint
        && Generation > 0 && GatewayPort is > 0 and <= IPEndPoint.MaxPort && Version is > 0 and < long.MaxValue / 2
        && Enum.IsDefined(State);
}

/// <summary>The steps in the life of a node's process. The numbers are sent and stored.</summary>
internal enum ProcessState
{
    Starting = 0,
    Running = 1,
    Stopping = 2,
    Stopped = 3,
}

/// <summary>What the processes of one cluster have in common. A client knows only the id.</summary>
/// <param name="Id">Orleans' cluster id.</param>
/// <param name="Founders">A hash of the names that the cluster began with. It tells clusters apart that have the default id.</param>
/// <param name="Format">The version of what nodes store and send.</param>
internal sealed record ClusterIdentity(string Id, string Founders = "", int Format = 0);

/// <summary>The request or the reply of an address exchange.</summary>
/// <param name="Cluster">The sender's cluster.</param>
/// <param name="Sender">The sender; null for a client, and in a refusal.</param>
/// <param name="Digest">In a request: a hash of all addresses that the sender knows.</param>
/// <param name="Known">
/// In a reply: other nodes; null if the digest shows that the caller knows them. In a request: a process that took the receiver's name.
/// </param>
/// <param name="IsAlone">In a reply to a client: the sender's gossip hears from no other member.</param>
/// <param name="Refusal">In a reply: why the caller is refused, as a sentence.</param>
/// <param name="Clock">In a reply to a node: the sender's clocks.</param>
/// <param name="Level">The highest feature level of a node's release; null from releases before the catalog.</param>
/// <param name="Card">The card of a node; null from a client, and from releases before 0.3.0, which are refused.</param>
internal sealed record AddressMessage(
    ClusterIdentity Cluster, NodeAddress? Sender = null, string? Digest = null, NodeAddress[]? Known = null, bool IsAlone = false,
    string? Refusal = null, ClockReading? Clock = null, int? Level = null, NodeCard? Card = null)
{
    public const int MaxTextLength = 512;

    /// <summary>The sender's address and those that it passes on.</summary>
    internal IEnumerable<NodeAddress> Addresses => Sender is null ? Known ?? [] : [Sender, .. Known ?? []];

    internal bool IsValid => IsShortText(Cluster.Id) && IsShortText(Refusal) && Addresses.All(static each => each is { IsValid: true })
        && (Card is null || IsValidCard(Card));

    /// <summary>Texts of a message may go into the log.</summary>
    internal static bool IsShortText(string? text) => text is null || (text.Length <= MaxTextLength && !text.Any(char.IsControl));

    private static bool IsValidCard(NodeCard card) => IsShortText(card.Node) && IsShortText(card.Cluster)
        && card.Directories.All(IsShortText) && card.Settings.All(static each => each is not null && IsShortText(each.Value));
}

[JsonSourceGenerationOptions(
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(AddressMessage))]
internal sealed partial class AddressJson : JsonSerializerContext;
