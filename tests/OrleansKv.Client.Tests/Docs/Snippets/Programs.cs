using OrleansKv.Client;

namespace Snippets;

/// <summary>The programs of the READMEs.</summary>
internal static class Programs
{
    public static async Task OverHttpAsync(Uri url)
    {
        await using var client = new KvHttpClient(new KvClientOptions { Endpoints = [url] });

        var greetings = client.Bucket<string>("greetings");
        await greetings.SetAsync("grace", "hello");
        Console.WriteLine(await greetings.GetAsync("grace"));
    }

    public static async Task AnyWayAsync(Uri url)
    {
        await using var client = new KvClient(new KvClientOptions { Endpoints = [url] });

        var greetings = client.Bucket<string>("greetings");
        await greetings.SetAsync("grace", "hello");
        Console.WriteLine(await greetings.GetAsync("grace"));
    }
}
