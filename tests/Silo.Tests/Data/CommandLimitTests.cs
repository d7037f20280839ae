using System.Diagnostics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using OrleansKv.Commands.Backup;
using OrleansKv.Commands.Data;

namespace OrleansKv.Silo.Data;

/// <summary>Commands at the limits of their input, and at a cluster's rate limit.</summary>
public sealed class CommandLimitTests : IAsyncLifetime
{
    private readonly Queue<string> _waits = [];
    private WebApplication _door = null!;
    private int _requests;

    public async Task InitializeAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        _door = builder.Build();
        _door.Run(context =>
        {
            _requests++;
            if (_waits.TryDequeue(out var wait)) (context.Response.StatusCode, context.Response.Headers.RetryAfter) = (429, wait);
            return context.Response.WriteAsync("""{"buckets":["a"]}""");
        });
        await _door.StartAsync();
    }

    public async Task DisposeAsync() => await _door.DisposeAsync();

    [Fact]
    public void An_input_may_be_as_large_as_the_limit_and_no_larger()
    {
        Assert.Equal(1 << 20, LimitedInput.Read(new MemoryStream(new byte[1 << 20]), "input", 1).Length);
        Assert.Throws<IOException>(() => LimitedInput.Read(new MemoryStream(new byte[(1 << 20) + 1]), "input", 1));
    }

    [Theory]
    [InlineData("put b k --file /dev/zero", 1, "limit of 64 MiB")]
    [InlineData("get b k --key-file /dev/zero", 2, "limit of 4 MiB")]
    [InlineData("get b k --ca /dev/zero", 2, "limit of 4 MiB")]
    [InlineData("put b k --if-absnt", 2, "unknown option")]
    public async Task Endless_or_mistyped_input_is_refused_before_any_request(string line, int code, string reason)
    {
        var result = await RunAsync(line);
        Assert.Contains(reason, result.Error, StringComparison.Ordinal);
        Assert.Equal((code, 0), (result.Code, _requests));
    }

    [Theory]
    [InlineData("put", 64)]
    [InlineData("update", 16)]
    public async Task Standard_input_has_a_limit_too(string command, int limitMiB)
    {
        var result = await CommandRun.RunAsync(_door.Urls.Single(), new byte[(limitMiB << 20) + 1], false, command, "b", "k");
        Assert.Contains($"limit of {limitMiB} MiB", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_list_goes_on_after_many_refusals_but_does_not_wait_for_an_hour()
    {
        for (var i = 0; i < 4; i++) _waits.Enqueue("0");
        Assert.Equal("a\n", (await RunAsync("ls")).Text);
        _waits.Enqueue("3600");
        Assert.Equal(ExitCode.Unavailable, (await RunAsync("ls")).Code);
    }

    [Fact]
    public async Task A_restore_waits_as_long_as_it_is_told()
    {
        _waits.Enqueue("1");
        using var client = new RestoreClient(new Door(new Uri(_door.Urls.Single())));
        var watch = Stopwatch.StartNew();
        await client.SendAsync([1], CancellationToken.None);
        Assert.True(watch.Elapsed >= TimeSpan.FromSeconds(1));
        Assert.Equal(2, _requests);
    }

    [Fact]
    public async Task A_restore_refuses_a_cluster_without_a_catalog()
    {
        using var client = new RestoreClient(new Door(new Uri(_door.Urls.Single())));
        Assert.Contains("feature level 1", (await Assert.ThrowsAsync<CommandException>(() => client.CheckAsync(default))).Message);
    }

    private Task<CommandRun.Result> RunAsync(string line) => CommandRun.RunAsync(_door.Urls.Single(), [], false, line.Split(' '));
}
