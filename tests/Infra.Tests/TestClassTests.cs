using System.Text.RegularExpressions;

namespace OrleansKv.Infra;

public sealed partial class TestClassTests
{
    /// <summary>xunit 2 calls only the DisposeAsync of IAsyncLifetime. A cluster that is not ended slows all later tests.</summary>
    [Fact]
    public void No_test_class_expects_xunit_to_end_it_through_IAsyncDisposable() =>
        Assert.DoesNotContain(RepositoryFiles.Find("tests", "*Tests.cs"), static file => Declaration().IsMatch(RepositoryFiles.Read(file)));

    [GeneratedRegex(@"\bclass \w+Tests\b[^{]*\bIAsyncDisposable\b")]
    private static partial Regex Declaration();
}
