namespace OrleansKv.Redis;

internal static class CommandDescriptions
{
    public static Reply Answer(byte[][] command) => Reply.Array();
}
