namespace OrleansKv.Client.Api.Hosting;

/// <summary>Where a front door finds gateways. <c>Static</c> never learns of new nodes. <c>AdoNet</c> polls every 5 s.</summary>
internal sealed record GatewaySettings
{
    /// <summary>The discovery method. Default <c>Seeds</c> if seeds are set, else <c>Static</c>.</summary>
    public GatewayList Kind { get; init; } = GatewayList.Static;

    /// <summary>The nodes to ask for gateways: <c>host[:port],...</c>. The port is 30000 if left out.</summary>
    public string? Seeds { get; init; }

    /// <summary>The Npgsql connection string that <c>AdoNet</c> requires. A secret.</summary>
    public string? ConnectionString { get; init; }

    /// <summary>The settings without the connection string.</summary>
    public override string ToString() => $"{nameof(GatewaySettings)} {{ {nameof(Kind)} = {Kind} }}";
}
