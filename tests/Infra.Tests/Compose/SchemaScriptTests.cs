namespace OrleansKv.Infra.Compose;

/// <summary>The script for administrators, without a database.</summary>
public sealed class SchemaScriptTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("kv-schema-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public async Task The_sql_can_be_taken_to_another_place()
    {
        var to = Path.Combine(_directory.FullName, "sql");
        Assert.Equal(0, await RunAsync("fetch", to));
        string[] files = ["Clustering.sql", "Main.sql", "Persistence.sql", "Reminders.sql"];
        Assert.Equal(files, Directory.GetFiles(to).Select(Path.GetFileName).Order());
        Assert.All(files, file => Assert.Equal(RepositoryFiles.Read($"infra/postgres/schema/{file}"), File.ReadAllText(Path.Combine(to, file))));
    }

    [Theory]
    [InlineData]
    [InlineData("fetch")]
    [InlineData("apply", "twice")]
    [InlineData("drop")]
    public async Task What_it_does_not_know_is_refused(params string[] arguments) => Assert.Equal(1, await RunAsync(arguments));

    private static async Task<int> RunAsync(params string[] arguments) =>
        (await new ChildProgram([RepositoryFiles.PathOf("infra/postgres/schema.sh"), .. arguments]).RunAsync()).Code;
}
