using System.Text;
using OrleansKv.Commands.Data;
using Xunit.Abstractions;

namespace OrleansKv.Silo.Data;

/// <summary>The readers of an import, with damaged files.</summary>
public sealed class ImportMutationTests(ITestOutputHelper output)
{
    private static readonly string[] Exports =
    [
        """
        {"bucket":"b","properties":{"n":3}}
        {"bucket":"b","key":"é","siblings":[{"value":"a","expires":"2030-01-01T00:00:00Z"},{"base64":"/w==","contentType":"a/b"}]}
        {"key":"k","versions":[{"value":"eA==","expires":null}]}
        """,
        "bucket,key,value,base64,contentType,expires,sibling\r\nb,k,\"'=a\n\"\"\",,a/b,none,1\r\nb,k,,/w==,,2030-01-01T00:00:00Z,2\r\n",
        "Title\n\nkey, value\nk, \"v\"\n",
    ];

    [Fact]
    public async Task A_damaged_file_is_read_or_refused()
    {
        byte[][] samples =
        [
            .. ImportFormatTests.Files.Select(static row => (string)row[0]).Concat(Exports).Select(Encoding.UTF8.GetBytes),
            .. Exports.Select(Encoding.Unicode.GetBytes),
            .. Exports.Select(Encoding.UTF8.GetBytes).Select(ImportFormatTests.Gzip),
        ];
        output.WriteLine(await Mutations.RunAsync(samples, Accepts, runs: 3_000));
    }

    private static bool Accepts(byte[] file)
    {
        try
        {
            return Entries.ReadAsync(file, ImportFormatTests.How).GetAwaiter().GetResult().TrueForAll(static row => row.Problem is null);
        }
        catch (Exception refusal) when (refusal is CommandException or InvalidDataException)
        {
            return false;
        }
    }
}
