using OrleansKv.Commands;

namespace OrleansKv.Silo;

public sealed class UnknownOptionsTests
{
    [Theory]
    [InlineData("put c k --if-absnt", "'--if-absnt'. The nearest option is --if-absent.")]
    [InlineData("put c k --tll=5s", "'--tll'. The nearest option is --ttl.")]
    [InlineData("put c k --if-absent=true", "--if-absent takes no value.")]
    [InlineData("delete c --all", "unknown option '--all'")]
    [InlineData("add c k a --jsno -- b", "is --json.")]
    [InlineData("keys add --admn", "is --admin.")]
    [InlineData("plan leave --prot", "is --port.")]
    [InlineData("backup --dat", "is --data.")]
    [InlineData("serve --nmae a", "is --name.")]
    [InlineData("serve --dta a", "is --data.")]
    [InlineData("serve --name a --debug", "unknown option")]
    public void A_mistyped_option_is_refused_with_the_nearest_one(string line, string refusal) =>
        Assert.Contains(refusal, Find(line), StringComparison.Ordinal);

    [Theory]
    [InlineData("increment c k -5")]
    [InlineData("put c k -- --if-absnt")]
    [InlineData("put c k -----BEGIN")]
    [InlineData("ls c --prefix --x")]
    [InlineData("ls c --prefix=--x")]
    [InlineData("plan leave a --port 1 --help")]
    [InlineData("serve --Kv:ClusterId --a --urls=x")]
    [InlineData("serve --debug --log-level=1")]
    [InlineData("serve --verbose --name a")]
    public void Values_and_settings_are_no_options(string line) => Assert.Null(Find(line));

    private static string? Find(string line) =>
        UnknownOptions.Find(KvCommandLine.Create(TextWriter.Null, TextWriter.Null).Parse(line.Split(' ')), line.Split(' '));
}
