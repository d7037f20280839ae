using OrleansKv.Coordination.Reads;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

public sealed class ReadAnswersTests
{
    private static readonly VersionSet Value = FakeReplicas.Minted("node-0", 1, "value");

    [Fact]
    public void A_join_made_of_digests_gets_its_values_also_when_whole_answers_have_taken_the_place_of_all_digests()
    {
        var answers = new ReadAnswers(2, ConflictPolicy.Siblings);
        answers.Keep(0, Value.WithoutValues(), isDigest: true);
        var joined = answers.Join();
        Assert.Null(answers.Fill(joined));

        answers.Keep(0, Value);

        Assert.Equal(["value"], FakeReplicas.Values(answers.Fill(joined)!));
    }

    [Fact]
    public void A_join_that_has_its_values_is_taken_as_it_is()
    {
        var answers = new ReadAnswers(2, ConflictPolicy.Siblings);
        answers.Keep(0, Value);
        answers.Keep(1, Value.WithoutValues(), isDigest: true);

        Assert.Same(Value, answers.Fill(answers.Join()));
    }
}
