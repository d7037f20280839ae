using System.Runtime.CompilerServices;
using OrleansKv.Commands;

namespace OrleansKv.Silo;

/// <summary>Messages name commands as in a checkout, also where these tests are run without <c>./kv test</c>.</summary>
internal static class CheckoutCommand
{
    [ModuleInitializer]
    internal static void Set() => Environment.SetEnvironmentVariable(TypedCommand.Variable, "./kv");
}
