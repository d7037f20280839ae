using OrleansKv.Access;
using OrleansKv.Membership;
using OrleansKv.Services.Access;

namespace OrleansKv.Silo.Security;

[Trait("Part", "long")]
public sealed class ConfiguredKeyTests : KeyedNodes
{
    [Fact]
    public async Task Keys_are_enabled_and_rotated_node_by_node_and_each_change_is_audited()
    {
        await StartAllAsync();
        await RestartAsync(1, Admin(First));
        await AllAsync(place => Takes(place, First), "all take the first key");
        foreach (var place in new[] { 0, 2 }) await RestartAsync(place, Admin(First));

        await RestartAsync(2, Admin(Second));
        await RestartAsync(1, Admin(Second));
        await AllAsync(place => Takes(place, First) && Takes(place, Second), "all take both keys");
        var status = await Nodes.Service<IGrainFactory>(0).GetGrain<IClusterGrain>(0).GetNodesAsync();
        Assert.Equal(["a", "b c"], status.ConfiguredKeys!.Value.Select(static key => string.Join(' ', key.Nodes)));

        await RestartAsync(0, Admin(Second));
        await AllAsync(place => !Takes(place, First) && Takes(place, Second), "all take only the second key");
        Assert.DoesNotContain(Nodes.Log.Entries, static entry => entry.Event.Id is >= 1801 and <= 1804 or 5132);
        Assert.Contains("proved none of its secrets", await RefusalAsync(Fourth, Admin(First)));
        await AuditHasAsync(("add", First), ("add", Second), ("withdraw", First));
    }

    [Fact]
    public async Task After_a_full_restart_with_a_new_key_neither_the_old_key_nor_an_old_copy_of_a_store_gets_in()
    {
        await StartAllAsync(Admin(First));
        foreach (var place in Members) await Nodes.StopAsync(place, isInOrder: true);
        var (store, copy) = ($"{Nodes.Directory}/2", $"{Nodes.Directory}/copy");
        foreach (var file in Directory.EnumerateFiles(store, "*", SearchOption.AllDirectories))
        {
            var target = Path.Combine(copy, Path.GetRelativePath(store, file));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }

        await StartAllAsync(Admin(Second));
        await AllAsync(place => !Takes(place, First) && Takes(place, Second), "all take only the second key");
        await AuditHasAsync(("add", First), ("add", Second), ("withdraw", First));

        await Nodes.StopAsync(2, isInOrder: true);
        await StartAsync(2, $"--Kv:Store:Directory={copy}", Admin(First));
        await LogsAsync(RefusedByPeer);
        Assert.NotNull((await Nodes.Service<AccessLookup>(2).ListAsync()).Error);
        Assert.False(Takes(0, First));
    }

    [Fact]
    public async Task A_member_with_an_empty_store_begins_a_rotation_by_proving_the_former_key()
    {
        await StartAllAsync(Admin(First));
        await RestartAsync(0, EmptyStore(), Admin(Second), $"--Kv:Access:PeerKey={First}");
        await AllAsync(place => Takes(place, Second), "all take the second key");
    }

    private async Task AuditHasAsync(params (string Verb, string Key)[] changes)
    {
        var expected = changes.Select(static each => $"{each.Verb} the access key 'configured' ({AccessKeyText.IdOf(each.Key)})").ToList();
        string[] actions = [];
        await Eventually.TrueAsync(
            async () => (actions = await AuditAsync()).Select(static action => action[..(action.IndexOf(')') + 1)]).Distinct().Order()
                .SequenceEqual(expected.Order()),
            () => $"the changes are audited: {string.Join("; ", actions)}");
    }
}
