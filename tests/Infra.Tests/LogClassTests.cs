namespace OrleansKv.Infra;

/// <summary>.NET's logging generator writes several classes in varying order, and then two builds of a package differ.</summary>
public sealed class LogClassTests
{
    public static TheoryData<string> Projects =>
    [
        "Admission", "Client.Api", "Grains.Interfaces", "Redis.Commands", "Redis.Listener",
        .. Directory.GetDirectories(Path.Combine(RepositoryFiles.Root, "Libraries"))
            .Select(static path => $"Libraries/{Path.GetFileName(path)}"),
    ];

    [Theory]
    [MemberData(nameof(Projects))]
    public void A_project_whose_package_is_reproducible_has_its_log_events_in_one_file(string project)
    {
        var files = Directory.GetFiles(Path.Combine(RepositoryFiles.Root, project), "*.cs", SearchOption.AllDirectories);
        var withEvents = Array.FindAll(files, static file => File.ReadAllText(file).Contains("[LoggerMessage", StringComparison.Ordinal));
        Assert.True(withEvents.Length <= 1, string.Join(", ", withEvents));
    }
}
