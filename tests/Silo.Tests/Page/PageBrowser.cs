using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using OrleansKv.Commands.Up;
using OrleansKv.Silo.Up;
using PuppeteerSharp;

namespace OrleansKv.Silo.Page;

/// <summary>A cluster of three nodes, and Debian's Chromium to look at its page.</summary>
public class PageBrowser : IAsyncLifetime
{
    /// <summary>Who asks for this name of the machine needs an access key.</summary>
    private const string GuardedHost = "localhost";

    /// <summary>The one that is taken.</summary>
    public const string AccessKey = "open-sesame";

    private static readonly int PatienceMilliseconds = (int)Eventually.Patience.TotalMilliseconds;

    private readonly DataDirectory _data = new();
    private UpApplication _up = null!;
    private IBrowser _browser = null!;

    public HttpClient Http { get; private set; } = null!;

    /// <summary>Whether the cluster itself checks access keys and their rights. <see cref="Http"/> then has the administrator's.</summary>
    protected virtual bool HasKeys => false;

    public async Task InitializeAsync()
    {
        var settings = new UpSettings(3, 0, _data.Settings) { Configure = PromptMoves.Configure, HasKeys = HasKeys };
        _up = await UpApplication.StartAsync(settings, CancellationToken.None, static app => app.Use(GuardAsync));
        Http = new HttpClient { BaseAddress = new Uri(_up.Url) };
        Http.DefaultRequestHeaders.Add(NodeControl.Header, "1");
        if (HasKeys) Http.DefaultRequestHeaders.Authorization = new("Bearer", UpKey.Read(_data.Settings));
        // Chromium has no sandbox for root.
        string[] arguments = Environment.IsPrivilegedProcess ? ["--no-sandbox"] : [];
        _browser = await Puppeteer.LaunchAsync(
            new LaunchOptions { ExecutablePath = "/usr/bin/chromium", Args = arguments, Timeout = PatienceMilliseconds });
    }

    public async Task DisposeAsync()
    {
        await _browser.DisposeAsync();
        Http.Dispose();
        await _up.DisposeAsync();
        _data.Dispose();
    }

    /// <summary>Opens the page in a new tab, which shares nothing with others.</summary>
    /// <param name="view">What the address has behind <c>#/</c>.</param>
    /// <param name="width">Of the window.</param>
    /// <param name="isGuarded">Whether an access key is needed.</param>
    /// <param name="prepare">Done before the page is loaded.</param>
    internal async Task<Tab> OpenAsync(string view = "", int width = 1280, bool isGuarded = false, Func<IPage, Task>? prepare = null)
    {
        var page = await (await _browser.CreateBrowserContextAsync()).NewPageAsync();
        page.DefaultNavigationTimeout = PatienceMilliseconds;
        var tab = new Tab(page);
        await page.SetViewportAsync(new ViewPortOptions { Width = width, Height = 800 });
        if (prepare is not null) await prepare(page);
        var address = isGuarded ? new UriBuilder(_up.Url) { Host = GuardedHost }.Uri.ToString() : _up.Url;
        await page.GoToAsync($"{address.TrimEnd('/')}/#/{view}");
        return tab;
    }

    internal async Task ControlAsync(string node, string action)
    {
        using var response = await Http.PostAsync($"/dev/nodes/{node}/{action}", null);
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
    }

    internal async Task PutAsync(string path, byte[] value, string type)
    {
        using var content = new ByteArrayContent(value) { Headers = { { "Content-Type", type } } };
        using var response = await Http.PutAsync(path, content);
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
    }

    private static Task GuardAsync(HttpContext context, RequestDelegate next)
    {
        var request = context.Request;
        var isOpen = request.Host.Host != GuardedHost || !request.Path.StartsWithSegments("/v1");
        if (isOpen || request.Headers.Authorization == $"Bearer {AccessKey}") return next(context);
        return Results.Problem("An access key is needed.", statusCode: StatusCodes.Status401Unauthorized).ExecuteAsync(context);
    }
}

/// <summary>The same with access keys.</summary>
public sealed class KeyedPageBrowser : PageBrowser
{
    protected override bool HasKeys => true;
}
