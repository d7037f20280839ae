using OrleansKv.Client.Api;

namespace OrleansKv.Commands.Data.Status;

/// <summary><c>kv node drain</c> and <c>kv node undrain</c>.</summary>
internal static class DrainCommand
{
    public static Command Create(bool isDrained, Argument<string> name, DoorOptions door, TextWriter output)
    {
        var command = isDrained
            ? Symbols.Command("drain", "Hands a node's roles to the others, and turns load balancers away. It stays a replica.", [name])
            : Symbols.Command("undrain", "Undoes a drain.", [name]);
        command.SetAction((parsed, cancellationToken) => door.Read(parsed).UseAsync(
            http => RunAsync(http, parsed.GetValue(name)!, isDrained, output, cancellationToken), cancellationToken));
        return command;
    }

    private static async Task RunAsync(HttpClient http, string node, bool isDrained, TextWriter output, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(isDrained ? HttpMethod.Post : HttpMethod.Delete, $"v1/cluster/nodes/{node}/drain");
        using var response = await http.SendAsync(request, cancellationToken);
        var (status, body) = ((int)response.StatusCode, response.Content.ReadAsStringAsync(cancellationToken));
        if (!response.IsSuccessStatusCode)
        {
            var detail = ApiRequests.FieldOf(await body, "code") == "not-found" ? null : ApiRequests.FieldOf(await body, "detail");
            throw new CommandException(
                detail ?? $"The cluster answers {status}: does its release have drains?", Failures.ExitCodeOf(status));
        }

        var drain = await body.ReadAsync(ApiJson.Default.DrainDocument);
        await output.WriteLineAsync(drain.Drained
            ? $"{node} is drained, also after a restart. '{TypedCommand.Name} node undrain {node}' undoes that."
            : $"{node} is not drained.");
        foreach (var warning in drain.Warnings) await output.WriteLineAsync($"Warning: {warning}");
    }
}
