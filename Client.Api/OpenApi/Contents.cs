using System.Collections;
using Microsoft.OpenApi;

namespace OrleansKv.Client.Api.OpenApi;

/// <summary>Versions 2 and 3 of Microsoft.OpenApi differ in the type of <c>Content</c>, and an application may bring either.</summary>
internal static class Contents
{
    /// <summary>Adds a media type to a request body or a response.</summary>
    public static T With<T>(this T body, string mediaType, OpenApiMediaType content) where T : IOpenApiElement
    {
        var property = typeof(T).GetProperty(nameof(OpenApiResponse.Content))!;
        var all = property.GetValue(body)
            ?? Activator.CreateInstance(typeof(Dictionary<,>).MakeGenericType(property.PropertyType.GenericTypeArguments))!;
        ((IDictionary)all)[mediaType] = content;
        property.SetValue(body, all);
        return body;
    }
}
