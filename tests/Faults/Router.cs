namespace OrleansKv.Faults;

/// <summary>Joins machines, and leads nowhere else. Packets are dropped here, so that their senders get no error.</summary>
internal sealed class Router : IDisposable
{
    private readonly NetworkNamespace _namespace = new();
    private readonly List<Machine> _machines = [];
    private DelayLine? _delay;

    // Reverse path filtering, which a namespace inherits from the host, would drop what returns from the delay line.
    public Router() => _namespace.Run("""
        cd /proc/sys/net/ipv4
        echo 1 >ip_forward
        echo 0 >conf/all/rp_filter
        echo 0 >conf/default/rp_filter
        nft 'add table ip faults; add chain ip faults cuts { type filter hook forward priority 0; }'
        """);

    public NetworkNamespace Namespace => _namespace;

    public Machine AddMachine()
    {
        var number = _machines.Count + 1;
        var machine = new Machine(new NetworkNamespace(), $"10.0.{number}.2", $"link{number}");
        _machines.Add(machine);
        _namespace.Run($"""
            ip link add name {machine.Link} up type veth peer name eth0 netns {machine.Namespace.Path}
            ip address add 10.0.{number}.1/24 dev {machine.Link}
            """);
        machine.Namespace.Run($"""
            ip address add {machine.Address}/24 dev eth0
            ip link set eth0 up
            ip route add 10.0.0.0/16 via 10.0.{number}.1
            """);
        return machine;
    }

    public void Drop(IOnMachine[] from, IOnMachine[] to) =>
        _namespace.Run($"nft 'add rule ip faults cuts ip saddr {SetOf(from)} ip daddr {SetOf(to)} drop'");

    public void Cut(IOnMachine[] these, IOnMachine[] those)
    {
        Drop(these, those);
        Drop(those, these);
    }

    /// <summary>Drops a share of the packets from a machine, and the same share of those to it.</summary>
    public void Lose(Machine machine, int percent) => _namespace.Run($"""
        nft 'add rule ip faults cuts ip saddr {machine.Address} numgen random mod 100 < {percent} drop'
        nft 'add rule ip faults cuts ip daddr {machine.Address} numgen random mod 100 < {percent} drop'
        """);

    /// <summary>Ends cuts and losses.</summary>
    public void Heal() => _namespace.Run("nft flush chain ip faults cuts");

    public void Delay(IOnMachine[] these, IOnMachine[] those, TimeSpan roundTrip)
    {
        _delay = new DelayLine(_namespace, roundTrip / 2);
        _namespace.Run($"ip route add default dev {DelayLine.Device} table 1");
        foreach (var (one, other) in these.SelectMany(_ => those, static (one, other) => (one.Machine, other.Machine)))
            _namespace.Run($"ip rule add iif {one.Link} to {other.Address} table 1; ip rule add iif {other.Link} to {one.Address} table 1");
    }

    public void EndDelay()
    {
        _namespace.Run("ip rule flush table 1");
        _delay?.Dispose();
        _delay = null;
    }

    public void Dispose()
    {
        _delay?.Dispose();
        foreach (var machine in _machines) machine.Namespace.Dispose();
        _namespace.Dispose();
    }

    private static string SetOf(IOnMachine[] servers) =>
        $"{{ {string.Join(',', servers.Select(static server => server.Machine.Address))} }}";
}
