using OrleansKv.Client.Api.Fakes;
using OrleansKv.Client.Api.Trips;
using OrleansKv.Trips;

namespace OrleansKv.Client.Api.OpenApi;

public sealed partial class DocumentTests
{
    private async Task ProvokeTripsAsync(SortedSet<string> provoked)
    {
        Answers(200, await SentTrip.PostAsync(Client, []));
        Answers(400, await SentTrip.PostAsync(Client, [0]));
        Answers(413, await SentTrip.PostAsync(Client, new byte[TripFormat.MaxBytes + 1]));
        Answers(415, await SentTrip.PostAsync(Client, [], "text/plain"));

        // A trip as a whole asks the cluster only about its access key.
        await using var host = await ApiHost.StartAsync();
        host.Cluster.AccessFault = static () => throw new TimeoutException();
        Answers(503, await SentTrip.PostAsync(host.Client, []));
        host.Cluster.AccessFault = static () => throw new InvalidOperationException();
        Answers(500, await SentTrip.PostAsync(host.Client, []));

        void Answers(int status, HttpResponseMessage response) => Note(provoked, response, status, "POST", SentTrip.Path);
    }
}
