namespace OrleansKv.Coordination;

/// <summary>Marks the grains that clients may call, as there.</summary>
internal interface IOpenToClients;
