using OrleansKv.Client.Api.Problems;

namespace OrleansKv.Client.Api;

/// <summary>
/// A request is malformed. The message is a sentence for the client, which gets it as problem details. Refusals that come in numbers
/// under load, such as overload or a missing key, are results instead.
/// </summary>
internal sealed class BadInputException(string message, ProblemKind? kind = null) : Exception(message)
{
    public ProblemKind Kind => kind ?? ProblemKind.InvalidArgument;
}
