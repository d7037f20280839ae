namespace OrleansKv.Coordination;

/// <summary>The time to live of a put that keeps the expiry of the value which it replaces.</summary>
internal static class KeptTtl
{
    public const string Text = "keep";

    public static TimeSpan Value => TimeSpan.MinValue;
}
