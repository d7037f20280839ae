namespace OrleansKv.Silo.Serve;

/// <summary>
/// Removes the reminders that earlier releases kept in Orleans' shared table. Orleans would send their ticks for ever, also to nodes that
/// have left. The reminders of applications stay.
/// </summary>
internal sealed class RetiredReminders(IReminderTable table) : IReminderTable
{
    /// <summary>Wraps the silo's table of reminders.</summary>
    public static void AddTo(ISiloBuilder silo)
    {
        var table = silo.Services.Last(static service => service.ServiceType == typeof(IReminderTable));
        silo.Services.Remove(table);
        silo.Services.AddSingleton<IReminderTable>(services => new RetiredReminders(Create(table, services)));
    }

    public Task StartAsync(CancellationToken cancellationToken = default) => table.StartAsync(cancellationToken);

    public Task StopAsync(CancellationToken cancellationToken = default) => table.StopAsync(cancellationToken);

    public Task<ReminderTableData> ReadRows(GrainId grainId) => table.ReadRows(grainId);

    /// <summary>What the silo is to send reminders for.</summary>
    public async Task<ReminderTableData> ReadRows(uint begin, uint end)
    {
        var due = new List<ReminderEntry>();
        foreach (var entry in (await table.ReadRows(begin, end)).Reminders)
        {
            if ((entry.GrainId.Type.ToString(), entry.ReminderName) is ("hint", "hand-over") or ("antientropy", "anti-entropy"))
                await table.RemoveRow(entry.GrainId, entry.ReminderName, entry.ETag!);
            else
                due.Add(entry);
        }

        return new ReminderTableData(due);
    }

    public Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName) => table.ReadRow(grainId, reminderName);

    public Task<string?> UpsertRow(ReminderEntry entry) => table.UpsertRow(entry);

    public Task<bool> RemoveRow(GrainId grainId, string reminderName, string eTag) => table.RemoveRow(grainId, reminderName, eTag);

    public Task TestOnlyClearTable() => table.TestOnlyClearTable();

    private static IReminderTable Create(ServiceDescriptor table, IServiceProvider services) => (IReminderTable)(
        table.ImplementationInstance ?? table.ImplementationFactory?.Invoke(services)
        ?? ActivatorUtilities.CreateInstance(services, table.ImplementationType!));
}
