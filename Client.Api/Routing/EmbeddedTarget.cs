namespace OrleansKv.Client.Api.Routing;

/// <summary>A request feature: the path of a data request in another application, still encoded and without its prefix.</summary>
/// <param name="Path">The path from <c>/v1</c> on.</param>
internal sealed record EmbeddedTarget(string Path)
{
    /// <summary>Bounds the work for a target that repeats <c>/v1/</c> many times.</summary>
    private const int MaxAttempts = 8;

    /// <summary>Finds the end of the raw target that means the routed path, which is the one that the application has checked.</summary>
    /// <param name="rawTarget">The request target as it was sent.</param>
    /// <param name="routed">The decoded path that routing matched, from <c>/v1</c> on.</param>
    public static EmbeddedTarget Find(string rawTarget, string routed)
    {
        var raw = rawTarget.Split('?', 2)[0];
        var start = -1;
        for (var attempt = 0; attempt < MaxAttempts && (start = raw.IndexOf("/v1/", start + 1, StringComparison.Ordinal)) >= 0; attempt++)
        {
            var path = Normalize(raw[start..]);
            // In a target in absolute form the server decodes %2F too.
            if (path == routed || (raw[0] != '/' && path?.Replace("%2F", "/", StringComparison.OrdinalIgnoreCase) == routed))
                return new(raw[start..]);
        }

        // The application has rewritten the path, or the server keeps no raw target. Servers decode everything but %2F.
        return new(string.Join('/', routed.Split('/').Select(
            static segment => Uri.EscapeDataString(segment.Replace("%2F", "/", StringComparison.OrdinalIgnoreCase)))));
    }

    /// <summary>Decodes a path and removes its dot segments, as the server does. Null if the server refuses such a path.</summary>
    private static string? Normalize(string raw)
    {
        if (raw.Contains("%00", StringComparison.Ordinal))
            return null;
        var path = PathString.FromUriComponent(raw).Value!;
        if (!path.Contains("/.", StringComparison.Ordinal))
            return path;
        var segments = path.Split('/');
        var kept = new List<string>();
        foreach (var segment in segments)
        {
            if (segment is not ("." or ".."))
                kept.Add(segment);
            else if (segment == ".." && kept.Count > 1)
                kept.RemoveAt(kept.Count - 1);
        }
        return string.Join('/', kept) + (segments[^1] is "." or ".." ? "/" : "");
    }
}
