namespace OrleansKv.Storage.Files;

public sealed class DurableFilesTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("orleanskv-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public void A_private_directory_is_made_with_ordinary_ones_above_it()
    {
        DurableFiles.CreateDirectory(PathOf("a/b/c/"), isPrivate: true);
        Assert.True(Directory.Exists(PathOf("a/b/c")));
        if (OperatingSystem.IsWindows()) return;
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute, File.GetUnixFileMode(PathOf("a/b/c")));
        Assert.Equal(Directory.CreateDirectory(PathOf("ordinary")).UnixFileMode, File.GetUnixFileMode(PathOf("a/b")));
    }

    [Theory]
    [InlineData("file")]
    [InlineData("file/below")]
    public void A_file_in_the_way_of_a_directory_is_named_in_the_error_and_kept(string path)
    {
        File.WriteAllText(PathOf("file"), "kept");
        var error = Assert.Throws<IOException>(() => DurableFiles.CreateDirectory(PathOf(path)));
        Assert.StartsWith($"'{PathOf("file")}' must be a directory", error.Message, StringComparison.Ordinal);
        Assert.Equal("kept", File.ReadAllText(PathOf("file")));
    }

    [Fact]
    public void A_file_replaces_another_only_when_that_is_asked_for()
    {
        File.WriteAllText(PathOf("file"), "old");
        File.WriteAllText(PathOf("file.new"), "new");
        Assert.Throws<IOException>(() => DurableFiles.Rename(PathOf("file.new"), PathOf("file"), overwrite: false));
        Assert.Equal("old", File.ReadAllText(PathOf("file")));

        DurableFiles.Rename(PathOf("file.new"), PathOf("file"), overwrite: true);
        Assert.Equal("new", File.ReadAllText(Assert.Single(_directory.GetFiles()).FullName));
    }

    [Fact]
    public void A_file_that_its_owner_may_only_read_is_renamed_too()
    {
        File.WriteAllText(PathOf("file.new"), "new");
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(PathOf("file.new"), UnixFileMode.UserRead);
        DurableFiles.Rename(PathOf("file.new"), PathOf("file"), overwrite: false);
        Assert.Equal("new", File.ReadAllText(PathOf("file")));
    }

    private string PathOf(string name) => Path.Combine(_directory.FullName, name);
}
