namespace OrleansKv.Infra.Docker;

/// <summary>The commands of <c>./kv pack --image</c>. The engine is a script that prints its arguments, so no image is built.</summary>
public sealed class ImageBuildTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("kv-image-");

    public ImageBuildTests()
    {
        var docker = Path.Combine(_directory.FullName, "docker");
        File.WriteAllText(docker, "#!/bin/sh\necho \"$@\"\n");
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(docker, UnixFileMode.UserRead | UnixFileMode.UserExecute);
    }

    [Fact]
    public async Task Without_a_variable_the_SDK_names_the_registry() =>
        Assert.Matches(
            @"^build --file infra/docker/Silo\.Dockerfile --tag kv:1 --build-arg REGISTRY=[\w.]+/ --build-arg KV_VERSION= \.\n$",
            await Pack(registry: null, "kv:1").SucceedAsync());

    [Fact]
    public async Task A_second_name_builds_the_front_door_and_a_mirror_can_be_named() =>
        Assert.Equal(
            """
            build --file infra/docker/Silo.Dockerfile --tag kv:1 --build-arg REGISTRY=mirror/ --build-arg KV_VERSION= .
            build --file infra/docker/ClientApi.Dockerfile --tag door:1 --build-arg REGISTRY=mirror/ --build-arg KV_VERSION= .

            """,
            await Pack("mirror", "kv:1", "door:1").SucceedAsync());

    [Theory]
    [InlineData]
    [InlineData("--push")]
    [InlineData("a", "b", "c")]
    public async Task Anything_but_one_or_two_names_is_refused(params string[] names)
    {
        var (code, output, _) = await Pack(registry: null, names).RunAsync();
        Assert.Equal((2, ""), (code, output));
    }

    public void Dispose() => _directory.Delete(recursive: true);

    private ChildProgram Pack(string? registry, params string[] names) => new([RepositoryFiles.PathOf("kv"), "pack", "--image", .. names])
    {
        Environment =
        {
            ["PATH"] = $"{_directory.FullName}:{Environment.GetEnvironmentVariable("PATH")}",
            ["REGISTRY"] = registry,
            ["KV_VERSION"] = null,
        },
    };
}
