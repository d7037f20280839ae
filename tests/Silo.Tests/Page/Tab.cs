using System.Collections.Concurrent;
using PuppeteerSharp;

namespace OrleansKv.Silo.Page;

/// <summary>A tab of the browser with the live page in it, used as a person does: by what there is to read.</summary>
internal sealed class Tab : IAsyncDisposable
{
    /// <summary>A control by the text of its label, and an enabled button or link by its own.</summary>
    private const string Control =
        "text => [...document.querySelectorAll('label')].find(label => label.firstChild.data === text)"
        + "?.querySelector('input, select, textarea')";

    private const string Button = "text => [...document.querySelectorAll('button:enabled, a')].find(button => button.textContent === text)";

    private readonly IPage _page;
    private readonly ConcurrentQueue<string> _errors = new();

    public Tab(IPage page)
    {
        _page = page;
        page.PageError += (_, error) => _errors.Enqueue(error.Message);
        // What the content policy forbids is told here too. That an answer was 404 or 401 is no error of the page.
        page.Console += (_, line) =>
        {
            var (type, text) = (line.Message.Type, line.Message.Text);
            if (type == ConsoleType.Error && !text.StartsWith("Failed to load resource", StringComparison.Ordinal)) _errors.Enqueue(text);
        };
    }

    public IPage Page => _page;

    /// <summary>Waits until a text is to be seen.</summary>
    public Task SeeAsync(string text) => WaitAsync(async () => (await TextAsync()).Contains(text, StringComparison.Ordinal), text);

    /// <summary>Clicks a button or link, as soon as there is one.</summary>
    public async Task ClickAsync(string text) => await (await FindAsync(Button, text)).ClickAsync();

    /// <summary>Clicks twice in a row, as some people do on every button.</summary>
    public async Task DoubleClickAsync(string text)
    {
        await ClickAsync(text);
        // The second goes to the same spot, whatever is there by then.
        await _page.Mouse.DownAsync(new() { Count = 2 });
        await _page.Mouse.UpAsync(new() { Count = 2 });
    }

    /// <summary>Types over what a field has.</summary>
    public async Task RetypeAsync(string label, string text)
    {
        var field = await FindAsync(Control, label);
        await field.EvaluateFunctionAsync("field => field.select()");
        await field.TypeAsync(text);
    }

    public async Task UploadAsync(string label, string path) => await (await FindAsync(Control, label)).UploadFileAsync(path);

    public async Task<string> ValueOfAsync(string label) =>
        await (await FindAsync(Control, label)).EvaluateFunctionAsync<string>("field => field.value");

    /// <summary>Waits until an expression of JavaScript is true.</summary>
    public Task UntilAsync(string expression) => WaitAsync(() => _page.EvaluateExpressionAsync<bool>($"!!({expression})"), expression);

    /// <summary>Waits until the link or button with this text has the focus.</summary>
    public Task SeeFocusAsync(string text) => UntilAsync($"document.activeElement.textContent === '{text}'");

    /// <summary>Types into a field.</summary>
    public async Task TypeAsync(string label, string text) => await (await FindAsync(Control, label)).TypeAsync(text);

    /// <summary>Chooses from a list, as soon as the list has the value.</summary>
    public Task ChooseAsync(string label, string value) =>
        WaitAsync(async () => (await (await FindAsync(Control, label)).SelectAsync(value)).Contains(value), value);

    /// <summary>Goes on with the Tab key until a link or button has the focus, and presses Enter.</summary>
    public async Task EnterAsync(string text)
    {
        for (var i = 0; i < 100; i++)
        {
            await _page.Keyboard.PressAsync("Tab");
            if (await _page.EvaluateExpressionAsync<string>("document.activeElement.textContent") != text) continue;
            await _page.Keyboard.PressAsync("Enter");
            return;
        }
        Assert.Fail($"The Tab key does not lead to '{text}'.");
    }

    public Task<string> TextAsync() => _page.EvaluateExpressionAsync<string>("document.body.innerText");

    public async ValueTask DisposeAsync()
    {
        await _page.CloseAsync();
        Assert.Empty(_errors);
    }

    private async Task<IElementHandle> FindAsync(string script, string text)
    {
        IElementHandle? found = null;
        await WaitAsync(async () => (found = await _page.EvaluateFunctionHandleAsync(script, text) as IElementHandle) is not null, text);
        return found!;
    }

    private async Task WaitAsync(Func<Task<bool>> isThere, string text)
    {
        var shown = "";
        await Eventually.TrueAsync(
            async () =>
            {
                if (await isThere()) return true;
                shown = await TextAsync();
                return false;
            },
            () => $"the page shows '{text}'. It shows: {shown}");
    }
}
