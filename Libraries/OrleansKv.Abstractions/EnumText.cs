using System.Text.Json;

namespace OrleansKv;

/// <summary>How the API spells the members of enums: <c>NotAsked</c> is <c>not-asked</c>.</summary>
internal static class EnumText
{
    /// <summary>The text of a member. A member that only a later release has is <c>unknown</c>.</summary>
    public static string Of<T>(T value) where T : struct, Enum => value is ConflictPolicy.LastWriteWins
        ? "lww"
        : JsonNamingPolicy.KebabCaseLower.ConvertName(Enum.GetName(value) ?? "Unknown");

    /// <summary>The member with exactly this text; null if there is none.</summary>
    public static T? Find<T>(string? text) where T : struct, Enum =>
        Enum.GetValues<T>().Where(value => Of(value) == text).Cast<T?>().FirstOrDefault();
}
