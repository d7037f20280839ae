using OrleansKv.Coordination;
using OrleansKv.Simulation.Histories;

namespace OrleansKv.Simulation.Checks;

public sealed class HeldKeysStayWritableTests
{
    [Fact]
    public void A_new_key_may_be_refused_for_lack_of_room_and_a_held_one_may_not()
    {
        var builder = new HistoryBuilder();
        builder.Answer(builder.Put(), OperationOutcome.Failed, KvErrorCode.StoreFull);
        builder.PutEverywhere();
        var refused = builder.Answer(builder.Put(), OperationOutcome.Failed, KvErrorCode.StoreFull);
        Assert.Equal(refused.Started, Assert.Single(builder.End().Judge<HeldKeysStayWritable>()).At);
    }
}
