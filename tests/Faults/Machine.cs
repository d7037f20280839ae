namespace OrleansKv.Faults;

/// <param name="Link">The router's interface to it.</param>
internal sealed record Machine(NetworkNamespace Namespace, string Address, string Link);

/// <summary>Something that runs on a machine of its own.</summary>
internal interface IOnMachine
{
    Machine Machine { get; }
}
