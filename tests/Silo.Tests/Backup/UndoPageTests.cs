using System.Text.RegularExpressions;
using OrleansKv.Commands.Up;
using OrleansKv.Infra;
using OrleansKv.Node.Stores;
using OrleansKv.Silo.Linearizable;
using OrleansKv.Silo.Up;

namespace OrleansKv.Silo.Backup;

/// <summary>The manual's page "Undo a bad deploy". A line that is a comment must be in the output of the command before it.</summary>
public sealed partial class UndoPageTests
{
    [Fact]
    [Trait("Part", "slow")]
    public async Task The_commands_of_the_page_take_the_bucket_back()
    {
        using var directory = new DataDirectory();
        await using var up = await RestoreCluster.StartAsync(new UpSettings(3, 0, StoreSettings.Memory));
        var page = await File.ReadAllTextAsync(Path.Combine(RepositoryFiles.Root, "docs/operate/undo.md"));
        var lines = ShellBlock().Matches(page).SelectMany(static block => block.Groups[1].Value.Split('\n'))
            .Select(static line => line.Trim()).Where(static line => line.Length > 0).ToList();
        Assert.Equal(4, lines.Count(static line => line.StartsWith('#')));
        var script = lines.Select((line, i) => line.StartsWith('#') ? $"grep -qxF \"{line[2..]}\" said || {{ cat said; exit 1; }}"
            : lines.ElementAtOrDefault(i + 1)?.StartsWith('#') == true ? $"{line} > said" : line);
        await WriteLauncherAsync(directory);

        var shell = new ChildProgram("bash", "-ec", string.Join('\n', script.Prepend("trap 'kill $(jobs -p) 2>/dev/null || true' EXIT")))
        {
            Directory = directory.Info.FullName,
            Environment = { ["KV_URL"] = up.Url, ["TZ"] = "Asia/Kolkata" },
        };
        var (code, output, error) = await shell.RunAsync();

        Assert.True(code == 0, output + error);
        Assert.Matches(@"Point \d+ of \S+\+05:30 is the last one up to \S+\+05:30\.", error);
        Assert.Equal(404, (await up.SendAsync("GET prices/keys/test")).Status);
    }

    /// <summary>The repository's script, from a directory of its own.</summary>
    private static async Task WriteLauncherAsync(DataDirectory directory)
    {
        var path = Path.Combine(directory.Info.FullName, "kv");
        await File.WriteAllTextAsync(path, $"#!/bin/sh\nexec '{Path.Combine(RepositoryFiles.Root, "kv")}' \"$@\"\n");
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserExecute);
    }

    [GeneratedRegex(@"```sh\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex ShellBlock();
}
