namespace OrleansKv.Primitives;

/// <summary>Ends the start of a node whose settings do not fit its data.</summary>
internal static class ChangedSetting
{
    public static OrleansConfigurationException Refusal(string node, string setting, string stored, string configured) => new(
        $"{setting} is '{configured}', but the data of node '{node}' was written with '{stored}'. The node would miss or misread keys. "
        + "Its data is unchanged: put the setting back. See docs/operate/changing-settings.md for the safe way to make such a change.");
}
