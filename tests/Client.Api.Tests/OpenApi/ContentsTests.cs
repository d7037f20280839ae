using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;

namespace OrleansKv.Client.Api.OpenApi;

public sealed class ContentsTests
{
    /// <summary>Such a call compiles, but fails in an application that brings version 3 of Microsoft.OpenApi.</summary>
    [Fact]
    public void The_api_never_calls_a_content_property_of_the_openapi_library_directly()
    {
        using var assembly = new PEReader(File.OpenRead(typeof(Contents).Assembly.Location));
        var metadata = assembly.GetMetadataReader();
        var called = (
            from member in metadata.MemberReferences.Select(metadata.GetMemberReference)
            where member.Parent.Kind == HandleKind.TypeReference
            where metadata.GetString(metadata.GetTypeReference((TypeReferenceHandle)member.Parent).Namespace) == "Microsoft.OpenApi"
            select metadata.GetString(member.Name)).ToList();

        Assert.Contains("set_Schema", called);
        Assert.Empty(called.Intersect(["get_Content", "set_Content"]));
    }
}
