namespace OrleansKv.Cluster.Network;

/// <summary>A test that needs network namespaces. It is skipped, with the reason, where they cannot be made.</summary>
public sealed class NetworkFactAttribute : FactAttribute
{
    private static readonly string? Obstacle = Probe("ip link add type veth; nft add table ip probe; mount --bind /etc/hosts /etc/hosts");

    /// <param name="delays">Whether the test delays packets, which takes a TUN device.</param>
    public NetworkFactAttribute(bool delays = false) => Skip = Obstacle ?? (delays ? Probe("ip tuntap add mode tun") : null);

    private static string? Probe(string script)
    {
        if (!OperatingSystem.IsLinux()) return "Network namespaces exist only on Linux.";
        try
        {
            Shell.Run("""unshare --net --mount sh -ec "$1" """, script);
            return null;
        }
        catch (IOException exception)
        {
            return $"Tests in network namespaces need root's rights, util-linux, iproute2 and nftables: {exception.Message}";
        }
    }
}
