using OrleansKv.Commands;

namespace OrleansKv.Silo;

public sealed class OutputFileTests : IDisposable
{
    private const string List = "stat -c '%N %F %a %u %g %h' $(ls -A)";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("kv-output-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Theory]
    [InlineData("echo older >out; chmod 600 out", "out")]
    [InlineData("echo older >out; chmod 666 out; echo mine >out.part", "out")]
    [InlineData("echo older >out; [ $(id -u) != 0 ] || chown 1:2 out", "out")]
    [InlineData("echo older >real; ln -s real out", "real")]
    [InlineData("echo older >real; ln real out", "real")]
    [InlineData("echo o >real; ln real out", "real")]
    public async Task Only_the_content_changes_and_only_with_the_commit(string setup, string read)
    {
        var (before, old) = (await ShellAsync($"{setup}; {List}"), await ShellAsync("cat out"));
        Write(commit: false);
        Assert.Equal(before + old, await ShellAsync($"{List}; cat {read}"));
        Write(commit: true);
        Assert.Equal(before + "new", await ShellAsync($"{List}; cat {read}"));
    }

    [Theory]
    [InlineData("true", "out")]
    [InlineData("ln -s real out", "real")]
    public async Task A_new_file_appears_only_with_the_commit(string setup, string read)
    {
        var before = await ShellAsync($"{setup}; ls -A");
        Write(commit: false);
        Assert.Equal(before, await ShellAsync("ls -A"));
        Write(commit: true);
        Assert.Equal("new", await ShellAsync($"cat {read}"));
    }

    [Fact]
    public async Task A_reader_of_an_ordinary_file_keeps_the_whole_old_content()
    {
        await ShellAsync("printf older >out");
        using var reader = File.OpenText(Path.Combine(_directory.FullName, "out"));
        Write(commit: true);
        Assert.Equal("older", await reader.ReadToEndAsync());
    }

    [Fact]
    public async Task A_named_pipe_is_written_to()
    {
        await ShellAsync("mkfifo out");
        var reading = ShellAsync("timeout 30 cat out && test -p out");
        Write(commit: true);
        Assert.Equal("new", await reading);
    }

    [Theory]
    [InlineData("mkdir out", "is a directory")]
    [InlineData("ln -s /dev/full out", "No space left")]
    public async Task What_takes_no_output_is_an_error(string setup, string reason)
    {
        await ShellAsync(setup);
        Assert.Contains(reason, Assert.Throws<IOException>(() => Write(commit: true)).Message, StringComparison.Ordinal);
    }

    private void Write(bool commit)
    {
        using var file = new OutputFile(Path.Combine(_directory.FullName, "out"));
        file.Stream.Write("new"u8);
        if (commit) file.Commit();
    }

    private Task<string> ShellAsync(string script) =>
        new ChildProgram("sh", "-c", script) { Directory = _directory.FullName }.SucceedAsync();
}
