using System.Collections.Immutable;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Coordination.Quorums;

namespace OrleansKv.Replicas;

/// <summary>Lets a test delay or fail the calls that a node's replicas get, whether those come in a batch or as grain calls.</summary>
internal static class ReplicaCalls
{
    /// <param name="silo">The node.</param>
    /// <param name="before">Gets each read, mint and merge, which waits for it.</param>
    public static ISiloBuilder InterceptReplicaCalls(this ISiloBuilder silo, Func<LinkMessage, Task> before) =>
        silo.AddIncomingGrainCallFilter(async context =>
        {
            var argument = context.Request.GetArgumentCount() > 0 ? context.Request.GetArgument(0) : null;
            if (argument is PackedBatch(var batch))
                context.Request.SetArgument(0, new PackedBatch(batch with { Messages = TakeOutDelayed(context, batch, before) }));
            else if (argument is EnvelopeBatch large)
                context.Request.SetArgument(0, large with { Messages = TakeOutDelayed(context, large, before) });
            else if (context.InterfaceMethod.DeclaringType == typeof(IKeyRangeGrain)) await before(MessageOf(context, argument));
            await context.Invoke();
        });

    private static LinkMessage MessageOf(IIncomingGrainCallContext context, object? argument) => argument switch
    {
        MergeCommand merge => new StoreCall(0, merge),
        WriteCommand write => new MintCall(0, write, context.MethodName == nameof(IKeyRangeGrain.ApplyAsync), TellsEarly: false),
        _ => new ReadCall(0, 0, (ObjectKey)argument!, null),
    };

    /// <summary>Returns the messages that go on at once. One that waits must not hold up its batch.</summary>
    private static ImmutableArray<Envelope> TakeOutDelayed(
        IIncomingGrainCallContext context, EnvelopeBatch batch, Func<LinkMessage, Task> before)
    {
        List<Envelope> prompt = [];
        foreach (var each in batch.Messages)
        {
            var waiting = each.Message is ReadCall or MintCall or StoreCall ? before(each.Message) : Task.CompletedTask;
            if (waiting.IsCompletedSuccessfully) prompt.Add(each);
            else _ = DeliverAfterAsync(waiting, each);
        }

        return [.. prompt];

        async Task DeliverAfterAsync(Task waiting, Envelope call)
        {
            var grain = (ILinkGrain)context.Grain;
            var caller = context.TargetContext.ActivationServices.GetRequiredService<NodeLinks>().To(batch.From.Node);
            try
            {
                await waiting;
                await grain.DeliverAsync(batch with { Messages = [call] });
            }
            catch (Exception exception)
            {
                caller.Post(call.Id, new CallFailed(exception.Message));
            }
        }
    }
}
