namespace OrleansKv.Tool;

public sealed class CompletionTests
{
    /// <summary>Loads the script as a shell would, and asks what may follow a line.</summary>
    private const string Script = """
        kv() { dotnet "$PROGRAM" "$@"; }
        source <(kv completion bash)
        COMP_LINE=$1 COMP_POINT=${#1}
        read -ra COMP_WORDS <<<"$1"
        [[ $1 != *' ' ]] || COMP_WORDS+=('')
        COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
        _kv
        echo "${COMPREPLY[*]}"
        """;

    [Theory]
    [InlineData("kv no", "node")]
    [InlineData("kv node re", "remove replace resize restart resume")]
    [InlineData("kv up --no", "--nodes")]
    [InlineData("kv up --store ", "log memory postgres")]
    [InlineData("kv cluster up --de", "--detach")]
    [InlineData("kv lock job --le", "--lease")]
    [InlineData("kv put b k --if", "--if-absent --if-revision")]
    [InlineData("kv bucket b consistency=l", "consistency=linearizable")]
    public async Task Bash_completes_commands_steps_and_options(string line, string expected)
    {
        var program = new Dictionary<string, string> { ["PROGRAM"] = Path.Combine(AppContext.BaseDirectory, "kv.dll") };

        var (_, output, error) = await new ChildProgram("bash", "-c", Script, "bash", line).With(program).RunAsync();

        Assert.Equal("", error);
        Assert.Equal(expected.Split(' '), output.Trim().Split(' ').Order(StringComparer.Ordinal));
    }
}
