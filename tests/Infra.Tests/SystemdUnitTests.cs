namespace OrleansKv.Infra;

public sealed class SystemdUnitTests : IDisposable
{
    private static readonly string Unit = RepositoryFiles.Read("infra/systemd/orleanskv.service");

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("kv-unit-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public async Task Systemd_has_no_objection() => Assert.Equal("", await ObjectionsAsync(Unit));

    [Fact]
    public async Task Systemd_would_object_to_a_setting_in_the_wrong_section() =>
        Assert.Contains("Wants", await ObjectionsAsync(Unit.Replace("Restart=always", "Wants=network.target", StringComparison.Ordinal)));

    [Fact]
    public void It_waits_for_the_network_and_never_gives_up() => Assert.Subset(
        Unit.Split('\n').ToHashSet(),
        new HashSet<string> { "Wants=network-online.target", "After=network-online.target", "StartLimitIntervalSec=0", "Restart=always" });

    /// <summary>The check wants the program to be there. Most of what it finds is only a warning, so all that it says counts.</summary>
    private async Task<string> ObjectionsAsync(string unit)
    {
        var path = Path.Combine(_directory.FullName, "orleanskv.service");
        await File.WriteAllTextAsync(path, unit.Replace("=/opt/orleanskv/kv ", "=/bin/true ", StringComparison.Ordinal));
        var (code, output, error) = await new ChildProgram("systemd-analyze", "verify", "--recursive-errors=no", path).RunAsync();
        return $"{(code == 0 ? "" : code)}{output}{error}";
    }
}
