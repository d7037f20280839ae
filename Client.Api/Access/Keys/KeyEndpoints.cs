using OrleansKv.Access;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;

namespace OrleansKv.Client.Api.Access.Keys;

/// <summary>Makes, shows and withdraws access keys.</summary>
internal sealed class KeyEndpoints(ClusterGrains grains, AccessAnswers answers, JsonBody json, ProblemWriter problems, TimeProvider time)
{
    /// <summary>GET: all keys, without what they are known by.</summary>
    public async Task ListAsync(HttpContext context)
    {
        var reply = await grains.Access.ListAsync().AsTask().WaitAsync(context.RequestAborted);
        if (reply.Error is { } error)
        {
            await problems.WriteAsync(context, error);
            return;
        }
        var keys = reply.Keys.Select(AccessKeyDocument.Of).OrderBy(static key => key.Name, StringComparer.Ordinal);
        await JsonText.WriteAsync(context, new AccessKeysDocument([.. keys]), ApiJson.Default.AccessKeysDocument);
    }

    /// <summary>POST: makes a key. Its text is made here, and the nodes get a hash of it.</summary>
    public async Task AddAsync(HttpContext context)
    {
        var wanted = NewKeyReader.Read(await json.ReadAsync(context));
        var (text, now) = (AccessKeyText.Create(), time.GetUtcNow());
        var key = new AccessKey(AccessKeyText.IdOf(text), wanted.Name, AccessKeyText.HashOf(text), now, now + wanted.Life, wanted.Grants);
        var reply = await grains.Access.AddAsync(key).AsTask().WaitAsync(context.RequestAborted);
        answers.Forget();
        if (await RefuseAsync(context, reply))
            return;
        context.Response.StatusCode = StatusCodes.Status201Created;
        context.Response.Headers.Location = Links.Below(context.Request, key.Id);
        await JsonText.WriteAsync(context, AccessKeyDocument.Of(key) with { Key = text }, ApiJson.Default.AccessKeyDocument);
    }

    /// <summary>DELETE: withdraws a key.</summary>
    public async Task WithdrawAsync(HttpContext context)
    {
        var id = (string)context.Request.RouteValues["id"]!;
        var reply = await grains.Access.WithdrawAsync(id).AsTask().WaitAsync(context.RequestAborted);
        answers.Forget();
        if (!await RefuseAsync(context, reply))
            context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private async Task<bool> RefuseAsync(HttpContext context, AccessReply reply)
    {
        if (reply.Error is { } error)
            await problems.WriteAsync(context, error);
        else if (reply.IsUnknown)
            await problems.WriteAsync(context, ProblemKind.AccessKeyNotFound, "There is no such access key, or not any more.");
        else if (reply.Refusal is { } refusal)
            await problems.WriteAsync(context, ProblemKind.AccessKeyRefused, refusal);
        return reply is not { Error: null, IsUnknown: false, Refusal: null };
    }
}
