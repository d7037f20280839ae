using OrleansKv.Silo.Data.Screen;

namespace OrleansKv.Silo.Up;

/// <summary>What a person reads first.</summary>
internal static class StartMessage
{
    private const string OldKeyText =
        "\n  key      everybody needs an access key: the data has some. Start with --keys to be shown the administrator's";

    public static string For(UpApplication up)
    {
        var https = up.CertificateNote is { } note ? $"\n  https    {note}" : "";
        var key = up.Key is not null ? KeyText(up) : up.NeedsKey ? OldKeyText : "";
        return $"""
            OrleansKv is up.
              engine   {up.Cluster.Engine}
              nodes    {string.Join(", ", up.Nodes)}
              store    {up.Store}
              API      {up.Url}/v1/cluster   (documented in {up.Url}/openapi/v1.json)
              page     {up.Url}/   (shows the cluster in a browser){https}
              try      curl -i -X PUT {up.Url}/v1/buckets/demo/keys/hello -H 'Content-Type: text/plain' -d world
                       curl -i {up.Url}/v1/buckets/demo/keys/hello{key}
            Ctrl-C stops it.
            """;
    }

    private static string KeyText(UpApplication up) => $"""

          key      everybody needs an access key. This one may do everything, and makes others with 'keys add':
                   export KV_KEY={(up.KeyFile is { } file ? $"$(cat {ShellText.Of(file)})" : up.Key)}
                   curl -H @<(printf 'Authorization: Bearer %s' "$KV_KEY") ...
        """;
}
