using OrleansKv.Client.Api.Hosting;

namespace OrleansKv.Silo.Serve;

/// <summary>How a node and a front door without a node read their command lines and settings files.</summary>
public sealed class ProgramSettingsTests : IDisposable
{
    /// <summary>Both programs refuse this setting after the checks under test, so neither starts.</summary>
    private const string Unknown = "--Kv:Unknown=1";

    private const string Secret = "s3cret";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("orleanskv-settings-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Theory]
    [InlineData("Argument 2 needs a value", "--Kv:Store:Directory")]
    [InlineData("Argument 2 needs a value", "--Kv:Store:Directory", "--Kv:ClusterId=a")]
    [InlineData("Argument 2 needs a value", "/kv:store:directory")]
    [InlineData("Argument 2 needs a value", "--Kv:Store:Directory", "/Kv:ClusterId", "a")]
    [InlineData("Argument 2 needs a value", "--Kv:Access:AdminKey=", Secret)]
    [InlineData("Argument 2 needs a value", "--Kv:Access:AdminKey=", $"{Secret}==")]
    [InlineData("Argument 2 needs a value", "--Kv:Store:Directory=", "/data")]
    [InlineData("Argument 2 needs a value", $"--Kv:Access:AdminKey:{Secret}")]
    [InlineData("Argument 2 needs a value", $"--Kestrel:Certificates:Default:Password {Secret}")]
    [InlineData("rgument 2", $"--{Secret}", "--Kv:ClusterId=a")]
    [InlineData("Argument 2 needs a value", "--log.verbose", "Logging:LogLevel:Default=Debug")]
    [InlineData("Argument 2 needs a value", "--log.verbose", "--urls", "http://127.0.0.1:1")]
    [InlineData("Argument 2 needs a value", "--log.verbose", "--https_ports=1")]
    [InlineData("Argument 2 needs a value", "--log.verbose", "--contentRoot=/")]
    [InlineData("Argument 2 needs a value", "--log.verbose", "/environment=Staging")]
    [InlineData("Argument 2 needs a value", "--log.verbose", "AllowedHosts=localhost")]
    [InlineData("Argument 2 is not written as a setting", $"-x={Secret}")]
    [InlineData("Argument 2 is not written as a setting", "-Kv:ClusterId", "a")]
    [InlineData("Argument 2 is not written as a setting", "Kv:ClusterId", "a")]
    [InlineData("Argument 2 is not written as a setting", "---Kv:ClusterId=a")]
    [InlineData("Argument 2 is not written as a setting", $"--Kv__Access__AdminKey={Secret}")]
    [InlineData("Argument 2 is not written as a setting", $"--Kv:Access:AdminKey {Secret}")]
    [InlineData("Argument 2 is not written as a setting", $"--Kv:Access:AdminKey {Secret}==")]
    [InlineData("Argument 2 is not written as a setting", $"--Kv:Node:SiloPort=1 --Kv:Access:AdminKey={Secret}")]
    [InlineData("Argument 2 is not written as a setting", $" --Kv:Access:AdminKey={Secret}")]
    [InlineData("Argument 2 is not written as a setting", $"--Logging:LogLevel:Default=Debug Kv:Access:AdminKey={Secret}")]
    [InlineData("Argument 2 is not written as a setting", $"--Kv:ClusterId=a Kv__Access__AdminKey={Secret}")]
    [InlineData("Argument 2 is not written as a setting", $"--Kv:ClusterId=a /Kv:Access:AdminKey={Secret}")]
    [InlineData("Argument 2 is not written as a setting", $"--Kv:ClusterId=a --Kv:Access:AdminKey {Secret}")]
    [InlineData("Argument 2 is not written as a setting", $"--Kv:ClusterId=a --Kv__Access__AdminKey {Secret}")]
    [InlineData("Argument 2 is not written as a setting", $"--Kv:ClusterId=a /Kv:Access:AdminKey {Secret}")]
    [InlineData("Argument 2 is not written as a setting", "--Kv:Store:Directory=/data --urls=http://127.0.0.1:1")]
    [InlineData("Argument 2 is not written as a setting", "--Kv:Store:Directory=/data --environment Staging")]
    [InlineData("Argument 2 is not a setting, but nearly one", "--Kv.ClusterId", "a")]
    [InlineData("Argument 2 is not a setting, but nearly one", $"--Kv_Access_AdminKey={Secret}")]
    [InlineData("Argument 2 is not a setting, but nearly one", "-Kv_Access_AdminKey", Secret)]
    [InlineData("Argument 2 is not a setting, but nearly one", "--admin-key", Secret)]
    [InlineData("Argument 2 is not a setting, but nearly one", $"--requirepass={Secret}")]
    [InlineData("Argument 2 is not a setting, but nearly one", "--Redis:Port=1")]
    [InlineData("Argument 3 is not a setting, but nearly one", "--log.verbose", $"--AdminKey={Secret}")]
    [InlineData("write Kv:ClusterId", "--Kvv:ClusterId=a")]
    [InlineData("Logging:LogLevel:Default is 'Info'", "--Logging:LogLevel:Default=Info")]
    [InlineData("Logging:Console:LogLevel:Orleans is 'Warn'", "--Logging:Console:LogLevel:Orleans=Warn")]
    [InlineData("urls has '127.0.0.1:1'", "--urls=127.0.0.1:1")]
    [InlineData("urls has 'htp://127.0.0.1:1'", "--urls=htp://127.0.0.1:1")]
    [InlineData("urls has 'http://127.0.0.1:65536'", "--urls=http://127.0.0.1:1;http://127.0.0.1:65536")]
    [InlineData("urls has 'http://127.0.0.1:'", "--urls=http://127.0.0.1:")]
    [InlineData("urls has 'http://127.0.0.1.8080'", "--urls=http://127.0.0.1.8080")]
    [InlineData("urls has 'http://localhost 8080'", "--urls=http://localhost 8080")]
    [InlineData("urls has 'http://127.0.0.1,8080'", "--urls=http://127.0.0.1,8080")]
    [InlineData("urls has 'http://unix:/'", "--urls=http://unix:/")]
    [InlineData("urls has 'wrong'", "--urls=wrong", "--preferHostingUrls=true", "--Kestrel:Endpoints:Own:Url=http://localhost:1")]
    [InlineData("urls has 'http://[::1]:8o8o'", "--urls=http://[::1]:8o8o")]
    [InlineData("http_ports has '65536'", "--urls=", "--http_ports=65536")]
    [InlineData("Kestrel:Endpoints:Own:Url has 'http://localhost:x'", "--Kestrel:Endpoints:Own:Url=http://localhost:x")]
    public Task A_wrong_argument_ends_the_start_with_a_sentence_about_it(string sentence, params string[] args) =>
        BothRefuseAsync(sentence, args);

    [Theory]
    [InlineData("--Kv:ClusterId", "a")]
    [InlineData("--Kv:ClusterId", "-1")]
    [InlineData("/Kv:ClusterId", "a")]
    [InlineData("Kv:ClusterId=a", "/Kv:ServiceId=b", "")]
    [InlineData("--Logging:LogLevel:Default=warning", "--Logging:LogLevel:Orleans=", "--Logging:LogLevel:Polly=3")]
    [InlineData("--urls=http://127.0.0.1:65535/; HTTP://[::1]:0;http://*:1;http://+;http://[::1];http://::1:1;http://unix:/run/kv.sock")]
    [InlineData("--urls=", "--http_ports=1;65535")]
    [InlineData("--urls=unused", "--Kestrel:Endpoints:Own:Url=http://localhost:1")]
    [InlineData("--Logging:File:Options:LogLevel:Default=Verbose")]
    [InlineData("--Kv:Access:AdminKey=", "--Kv:ServiceId=", "Kv:ClusterId=", "urls=http://127.0.0.1:1")]
    [InlineData("--Kestrel:Endpoints:My door:Url=http://localhost:1")]
    public async Task The_forms_that_dotnet_reads_are_accepted(params string[] args) =>
        Assert.All(await ErrorsOfBothAsync(args), static error => Assert.Contains("'Unknown'", error, StringComparison.Ordinal));

    [Theory]
    [InlineData("Argument 2 is not a setting, and is ignored", "a", "--Kv:ClusterId=a", "--verbose")]
    [InlineData("Argument 1 is not a setting, and is ignored", "a", "--verbose", "--Kv:ClusterId=a")]
    [InlineData("Argument 1 is not a setting, and is ignored", "a", "--verbose", "--Foo:Bar=1", "--Kv:ClusterId=a")]
    [InlineData("Argument 1 is not a setting, and is ignored", "a", "-v", "--Kv:ClusterId=a")]
    [InlineData("Argument 1 is not a setting, and is ignored", "a", "start", "--Kv:ClusterId", "a")]
    [InlineData("Argument 2 is not a setting, and is ignored", "a", "--Kv:ClusterId=a", "/data")]
    [InlineData("Argument 2 is not a setting, and is ignored", "a=", "--Kv:ClusterId=a=", "environment")]
    [InlineData("Argument 2 is taken as the value of argument 1", "=a", "--Kv:ClusterId", "=a")]
    [InlineData("Argument 2 is not a known setting", "a", "--Kv:ClusterId=a", "--Other.ClusterId", "b")]
    [InlineData("Argument 2 is not a known setting", "a;", "--Kv:ClusterId=a;", "SslMode=VerifyFull")]
    [InlineData("Argument 2 is taken as the value of argument 1", "--a", "--Kv:ClusterId", "--a")]
    [InlineData("Argument 2 is taken as the value of argument 1", "--a=", "--Kv:ClusterId", "--a=")]
    [InlineData("Argument 1 is not a known setting", "a", "--verbose", "--debug", "--Kv:ClusterId=a")]
    public void An_odd_argument_that_may_be_harmless_gets_a_warning(string warning, string clusterId, params string[] args)
    {
        using var warnings = new StringWriter();
        using var settings = ProgramSettings.CreateBuilder(args, warnings).Configuration;
        Assert.StartsWith(warning, warnings.ToString(), StringComparison.Ordinal);
        Assert.Equal(clusterId, settings["Kv:ClusterId"]);
        Assert.Equal("false", settings["hostBuilder:reloadConfigOnChange"]);
    }

    [Theory]
    [InlineData("urls", "http://127.0.0.1:1")]
    [InlineData("environment", "Staging")]
    public void A_last_name_that_is_ignored_leaves_its_setting_as_it_was(string name, string value)
    {
        using var settings = ProgramSettings.CreateBuilder([$"--{name}={value}", $"--{name}"], TextWriter.Null).Configuration;
        Assert.Equal(value, settings[name]);
    }

    [Theory]
    [InlineData("", "--Kv:ClusterId=", "shutdownTimeoutSeconds=30", "/urls", "http://127.0.0.1:1", "--preferHostingUrls", "true")]
    [InlineData("kv:a", "--Kv:ClusterId", "kv:a")]
    [InlineData("-1", "--Kv:ClusterId", "-1", "")]
    [InlineData("/urls", "/Kv:ClusterId", "/urls")]
    [InlineData("--urls", "--Kv:ClusterId=--urls")]
    [InlineData("my kv:a", "--Kv:ClusterId=my kv:a")]
    [InlineData("a=1; environment=b", "--Kv:ClusterId", "a=1; environment=b")]
    [InlineData("Name=My KV:prod;User=u", "--Kv:ClusterId=Name=My KV:prod;User=u")]
    [InlineData("Database = kv__test;User=u", "--Kv:ClusterId=Database = kv__test;User=u")]
    public void A_plain_command_line_gets_no_warning(string clusterId, params string[] args)
    {
        using var warnings = new StringWriter();
        using var settings = ProgramSettings.CreateBuilder(args, warnings).Configuration;
        Assert.Empty(warnings.ToString());
        Assert.Equal(clusterId, settings["Kv:ClusterId"]);
    }

    [Theory]
    [InlineData("-v")]
    [InlineData("--verbose")]
    [InlineData("--debug")]
    [InlineData(Secret)]
    public async Task Both_programs_warn_of_a_stray_argument_and_go_on(string argument)
    {
        foreach (var error in await ErrorsOfBothAsync(argument))
        {
            Assert.StartsWith("Argument 2 is not a setting, and is ignored", error, StringComparison.Ordinal);
            Assert.Contains("'Unknown'", error, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("-h", "127.0.0.1")]
    [InlineData("--Kv:ClusterId", "-h")]
    public async Task A_front_door_prints_no_help_for_an_h_that_has_a_value_or_is_one(params string[] args) =>
        Assert.Equal(2, await FrontDoorApplication.RunAsync([Unknown, .. args], TextWriter.Null, TextWriter.Null));

    [Theory]
    [InlineData("{\n\"Kv\": {", "line 2")]
    [InlineData($"{{\n\n\"Name\": node1,\n\"AdminKey\": \"{Secret}\" }}", "line 3")]
    [InlineData("{ \"Name\": 1, \"Name\": 2 }", "'Name'")]
    public async Task A_settings_file_that_cannot_be_used_is_named_with_the_place_of_the_mistake(string text, string place)
    {
        var file = Path.Combine(_directory.FullName, "appsettings.json");
        await File.WriteAllTextAsync(file, text);
        await BothRefuseAsync(file, $"--contentRoot={_directory.FullName}");
        await BothRefuseAsync(place, $"--contentRoot={_directory.FullName}");
    }

    [Fact]
    public Task A_content_root_that_is_missing_is_named() =>
        BothRefuseAsync($"{_directory.FullName}/missing", $"--contentRoot={_directory.FullName}/missing");

    private static async Task BothRefuseAsync(string text, params string[] args)
    {
        foreach (var error in await ErrorsOfBothAsync(args))
        {
            Assert.Contains(text, error, StringComparison.Ordinal);
            // A program that only warned would have come to the unknown setting.
            Assert.DoesNotContain("'Unknown'", error, StringComparison.Ordinal);
        }
    }

    /// <summary>What a node and a front door write to standard error. Neither may show the secret.</summary>
    private static async Task<string[]> ErrorsOfBothAsync(params string[] args)
    {
        using StringWriter node = new(), door = new();
        Assert.Equal(2, await KvCommandLine.RunAsync(["serve", Unknown, .. args], TextWriter.Null, node));
        Assert.Equal(2, await FrontDoorApplication.RunAsync([Unknown, .. args], TextWriter.Null, door));
        Assert.DoesNotContain(Secret, $"{node}{door}", StringComparison.Ordinal);
        return [node.ToString(), door.ToString()];
    }
}
