using System.Text;
using OrleansKv.Client.Api.Backup;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Api.OpenApi;

public sealed partial class DocumentTests
{
    private async Task ProvokeBackupAsync(SortedSet<string> provoked)
    {
        (int Status, string Method, string Path, string Good, string Bad)[] routes =
        [
            (200, "GET", "/v1/cluster/backup", "", "?x=1"),
            (200, "GET", "/v1/cluster/backup/records", "?cluster=id&catalog=1&range=0&from=18446744073709551615",
                "?cluster=id&catalog=1&range=0&from=18446744073709551616"),
            (204, "POST", "/v1/cluster/backup/complete", "?cluster=id&began=1", "?cluster=id"),
        ];
        foreach (var (success, method, path, good, bad) in routes)
        {
            await Answers(success, good);
            await Answers(400, bad);
            await FaultsAsync(status => Answers(status, good), KvErrorCode.QuorumNotMet);

            async Task Answers(int status, string query) =>
                Note(provoked, await SendAsync(HttpMethod.Parse(method), path + query), status, method, path);
        }

        (string Path, string Good)[] posts =
        [
            ("/v1/cluster/backup/changed", """{"cluster":"id","catalog":1,"range":0,"keys":[{"bucket":"b","key":"k"}]}"""),
            ("/v1/cluster/backup/history", """{"step":"Keep","cluster":"id"}"""),
        ];
        foreach (var (path, good) in posts)
        {
            await Answers(200, good.PadRight(BackupEndpoints.MaxBodyBytes));
            await Answers(413, good.PadRight(BackupEndpoints.MaxBodyBytes + 1));
            foreach (var bad in (string[])["", "null", "[]", """{"cluster":null}""", """{"cluster":"id","catalog":1,"range":0}"""])
                await Answers(400, bad);
            await Answers(415, good, "text/plain");
            await FaultsAsync(status => Answers(status, good), KvErrorCode.QuorumNotMet);

            async Task Answers(int status, string body, string type = "application/json")
            {
                var request = new HttpRequestMessage(HttpMethod.Post, path) { Content = new StringContent(body, Encoding.UTF8, type) };
                Note(provoked, await SendAsync(request), status, "POST", path);
            }
        }
    }

    private async Task ProvokeRestoreAsync(SortedSet<string> provoked)
    {
        async Task Answers(int status, string target = RestorePath, string contentType = "application/octet-stream", int bytes = 1)
        {
            var request = new HttpRequestMessage(HttpMethod.Post, target) { Content = new ByteArrayContent(new byte[bytes]) };
            request.Content.Headers.ContentType = new(contentType);
            Note(provoked, await SendAsync(request), status, "POST", RestorePath);
        }

        await Answers(204);
        await Answers(200, RestorePath + "?step=check");
        await Answers(400, RestorePath + "?step=other");
        await Answers(400, RestorePath + "?x=1");
        await Answers(413, bytes: (128 * 1024 * 1024) + 1);
        await Answers(415, contentType: "application/json");
        await FaultsAsync(status => Answers(status), KvErrorCode.QuorumNotMet, KvErrorCode.StoreFull);
    }
}
