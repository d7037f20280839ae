using OrleansKv.Node.Serve;

namespace OrleansKv.Silo.Serve;

public sealed class RetiredRemindersTests
{
    [Fact]
    public async Task Reminders_of_earlier_releases_are_removed_and_those_of_applications_stay()
    {
        ReminderEntry[] kept = [Entry("hint", "mine"), Entry("application", "anti-entropy")];
        List<ReminderEntry> rows = [Entry("hint", "hand-over"), Entry("antientropy", "anti-entropy"), .. kept];
        Assert.Equal(kept, (await new RetiredReminders(new Table(rows)).ReadRows(0, 0)).Reminders);
        Assert.Equal(kept, rows);
    }

    private static ReminderEntry Entry(string type, string name) => new() { GrainId = GrainId.Create(type, "node-1"), ReminderName = name };

    private sealed class Table(List<ReminderEntry> rows) : IReminderTable
    {
        public Task<ReminderTableData> ReadRows(uint begin, uint end) => Task.FromResult(new ReminderTableData([.. rows]));

        public Task<bool> RemoveRow(GrainId grainId, string reminderName, string eTag) =>
            Task.FromResult(rows.RemoveAll(row => row.GrainId == grainId && row.ReminderName == reminderName) > 0);

        public Task<ReminderTableData> ReadRows(GrainId grainId) => throw new NotSupportedException();

        public Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName) => throw new NotSupportedException();

        public Task<string?> UpsertRow(ReminderEntry entry) => throw new NotSupportedException();

        public Task TestOnlyClearTable() => throw new NotSupportedException();
    }
}
