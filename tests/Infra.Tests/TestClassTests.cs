using System.Text.RegularExpressions;

namespace OrleansKv.Infra;

public sealed partial class TestClassTests
{
    /// <summary>xunit 2 calls only the DisposeAsync of IAsyncLifetime. A cluster that is not ended slows all later tests.</summary>
    [Fact]
    public void No_test_class_and_no_fixture_expects_xunit_to_end_it_through_IAsyncDisposable()
    {
        var code = string.Concat(RepositoryFiles.Find("tests", "*.cs").Select(RepositoryFiles.Read));
        var fixtures = NamesOf(Fixture()).ToHashSet();
        Assert.NotEmpty(fixtures);
        Assert.DoesNotContain(NamesOf(Disposable()), name => fixtures.Contains(name) || TestClass().IsMatch(name));

        IEnumerable<string> NamesOf(Regex pattern) => pattern.Matches(code).Select(static match => match.Groups[1].Value);
    }

    [GeneratedRegex(@"\bpublic (?:\w+ )*class (\w+)[^{;]*:[^{;]*\bIAsyncDisposable\b")]
    private static partial Regex Disposable();

    [GeneratedRegex(@"\bI(?:Class|Collection)Fixture<(?:\w+\.)*(\w+)>")]
    private static partial Regex Fixture();

    [GeneratedRegex("Tests?$")]
    private static partial Regex TestClass();
}
