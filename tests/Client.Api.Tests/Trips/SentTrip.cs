using System.Buffers.Binary;
using System.Net;
using System.Text;

namespace OrleansKv.Client.Api.Trips;

/// <summary>A trip that is written and read as the manual describes it, without the product's code for that.</summary>
public sealed class SentTrip(HttpResponseMessage response, Stream frames) : IDisposable
{
    public const string Path = "/v1/trips", MediaType = "application/vnd.orleanskv.trip";

    private readonly Dictionary<int, (string Head, StringBuilder Body)> _open = [];

    public static byte[] Frame(int call, int kind, string content)
    {
        byte[] frame = [(byte)call, (byte)kind, 0, 0, 0, 0, .. Encoding.UTF8.GetBytes(content)];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(2), frame.Length - 6);
        return frame;
    }

    /// <summary>Each call is its head, and after an empty line its body.</summary>
    public static byte[] BodyOf(params IEnumerable<string> calls) =>
    [
        .. calls.Select(static call => call.Split("\n\n")).SelectMany(static (parts, number) =>
            Frame(number, 1, parts[0] + "\n").Concat(parts.Skip(1).SelectMany(body => Frame(number, 2, body)))),
    ];

    public static Task<HttpResponseMessage> PostAsync(HttpClient http, byte[] body, string type = MediaType) => http.SendAsync(
        new(HttpMethod.Post, Path) { Content = new ByteArrayContent(body) { Headers = { ContentType = new(type) } } },
        HttpCompletionOption.ResponseHeadersRead);

    public static async Task<SentTrip> SendAsync(HttpClient http, params IEnumerable<string> calls)
    {
        var response = await PostAsync(http, BodyOf(calls));
        Assert.Equal((HttpStatusCode.OK, MediaType), (response.StatusCode, response.Content.Headers.ContentType?.MediaType));
        return new(response, await response.Content.ReadAsStreamAsync());
    }

    /// <summary>The answers, in the order of the calls.</summary>
    public static async Task<Answer[]> RunAsync(HttpClient http, params IEnumerable<string> calls)
    {
        using var trip = await SendAsync(http, calls);
        return await trip.RestAsync();
    }

    public async Task<Answer[]> RestAsync()
    {
        var answers = new List<Answer>();
        while (await NextAsync() is { } answer) answers.Add(answer);
        return [.. answers.OrderBy(static answer => answer.Call)];
    }

    /// <summary>The next answer that ends. Null after the last.</summary>
    public async Task<Answer?> NextAsync()
    {
        var prefix = new byte[6];
        while (await frames.ReadAtLeastAsync(prefix, prefix.Length, throwOnEndOfStream: false) > 0)
        {
            var (call, content) = (prefix[0], new byte[BinaryPrimitives.ReadInt32BigEndian(prefix.AsSpan(2))]);
            if (content.Length > 0) await frames.ReadExactlyAsync(content);
            var text = Encoding.UTF8.GetString(content);
            if (prefix[1] == 1) _open.Add(call, (text, new()));
            else if (prefix[1] == 2) _open[call].Body.Append(text);
            else return new(call, _open[call].Head, _open[call].Body.ToString(), IsWhole: prefix[1] == 3);
        }

        return null;
    }

    public void Dispose() => response.Dispose();

    public sealed record Answer(int Call, string Head, string Body, bool IsWhole)
    {
        public int Status => int.Parse(Head.AsSpan(0, 3), provider: null);
    }
}
