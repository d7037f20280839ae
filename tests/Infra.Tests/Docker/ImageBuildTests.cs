namespace OrleansKv.Infra.Docker;

/// <summary>The commands of <c>./kv pack --image</c>. The engine is a script that prints its arguments, so no image is built.</summary>
public sealed class ImageBuildTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("kv-image-");

    public ImageBuildTests() => WriteEngine("docker", "echo \"$@\"");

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

    [Fact]
    public async Task Podman_is_taken_where_no_engine_is_behind_docker_and_makes_a_list_for_two_platforms()
    {
        WriteEngine("docker", "exit 1");
        WriteEngine("podman", "[ \"$1\" != manifest ] && echo podman \"$@\"");
        var pack = Pack("mirror", "kv:1");
        Assert.StartsWith("podman build --file infra/docker/Silo.Dockerfile --tag kv:1 --build-arg", await pack.SucceedAsync());
        pack.Environment["PLATFORM"] = "linux/arm64";
        Assert.Contains(" --tag kv:1 --platform linux/arm64 ", await pack.SucceedAsync());
        pack.Environment["PLATFORM"] = "linux/amd64,linux/arm64";
        Assert.Contains(" --manifest kv:1 --platform linux/amd64,linux/arm64 ", await pack.SucceedAsync());
    }

    [Theory]
    [InlineData("PLATFORM", "arm64", "PLATFORM is 'arm64'")]
    [InlineData("ENGINE", "podman", "no container engine answers")]
    public async Task A_wrong_platform_and_an_engine_that_does_not_answer_are_named(string variable, string value, string reason)
    {
        WriteEngine("podman", "exit 1");
        var (code, output, error) = await Pack("mirror", "kv:1").With(new Dictionary<string, string> { [variable] = value }).RunAsync();
        Assert.Equal((1, ""), (code, output));
        Assert.Contains(reason, error);
    }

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

    private void WriteEngine(string name, string script)
    {
        var path = Path.Combine(_directory.FullName, name);
        File.WriteAllText(path, $"#!/bin/sh\n{script}\n");
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserExecute);
    }

    private ChildProgram Pack(string? registry, params string[] names) => new([RepositoryFiles.PathOf("kv"), "pack", "--image", .. names])
    {
        Environment =
        {
            ["PATH"] = $"{_directory.FullName}:{Environment.GetEnvironmentVariable("PATH")}",
            ["REGISTRY"] = registry,
            ["KV_VERSION"] = null,
            ["ENGINE"] = null,
            ["PLATFORM"] = null,
        },
    };
}
