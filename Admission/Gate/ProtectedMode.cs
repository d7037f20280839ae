using System.Net;

namespace OrleansKv.Admission.Gate;

/// <summary>Without access keys, nodes and front doors deal with their own machine alone, unless the operator has named the risk.</summary>
internal static class ProtectedMode
{
    /// <summary>The usual first way out.</summary>
    public const string SetKey = "Set Kv:Access:AdminKey or AdminKeyFile on the nodes";

    /// <summary>A listener for IPv6 sees an IPv4 client at a mapped address.</summary>
    public static bool IsLoopback(IPAddress address) => IPAddress.IsLoopback(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address);

    /// <summary>Names the trouble, and both ways out.</summary>
    /// <param name="subject">What is beyond loopback, such as "the Redis port 0.0.0.0:6379".</param>
    /// <param name="setKey">How to get an access key.</param>
    public static string Refusal(string subject, string setKey = SetKey) =>
        $"Protected mode: {subject} is beyond loopback, and there is no access key. {setKey}, "
        + "or set Kv:Access:OpenToAnyone=true to let anyone on the network read and change all data.";
}
