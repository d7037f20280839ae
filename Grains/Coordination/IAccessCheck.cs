using OrleansKv.Access;

namespace OrleansKv.Coordination;

/// <summary>Checks the access key of a call that comes from the node's own process.</summary>
internal interface IAccessCheck
{
    /// <summary>Makes the call unless its key forbids it. Must run in a grain's turn, as it may read the keys from a quorum.</summary>
    /// <exception cref="AccessRefusedException">The key is not valid, or lacks the right.</exception>
    Task<TResult> RunAsync<TResult>(AccessNeed need, object? request, Func<Task<TResult>> call);
}
