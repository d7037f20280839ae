using System.Reflection;

namespace OrleansKv.Coordination;

/// <summary>Answers every call of an interface with one function. A proxy class can be neither internal nor sealed.</summary>
public class Stub : DispatchProxy
{
    private Func<object?[], object> _answer = null!;

    internal static T Of<T>(Func<object?[], object> answer)
        where T : class
    {
        var stub = Create<T, Stub>();
        ((Stub)(object)stub)._answer = answer;
        return stub;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => _answer(args ?? []);
}
