namespace OrleansKv.DataTypes;

/// <summary>Log messages of values that merge by themselves: event ids 1850 to 1899.</summary>
internal static partial class DataLog
{
    [LoggerMessage(1850, LogLevel.Warning, "The merge {Merge} has failed: {Reason}; the values are kept as siblings")]
    public static partial void MergeFailed(this ILogger logger, string merge, string reason);

    [LoggerMessage(1851, LogLevel.Error, "A part of a value of a data type cannot be read: {Reason}; it is not changed")]
    public static partial void CellNotReadable(this ILogger logger, string reason);
}
