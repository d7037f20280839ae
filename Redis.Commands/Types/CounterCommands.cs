using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Commands.Types;

internal static class CounterCommands
{
    public static Reply Incr(WorkingKey key, byte[][] args) => Add(key, 1);

    public static Reply Decr(WorkingKey key, byte[][] args) => Add(key, -1);

    public static Reply IncrBy(WorkingKey key, byte[][] args) => Add(key, Integer(args[2]));

    public static Reply DecrBy(WorkingKey key, byte[][] args) =>
        Integer(args[2]) is not long.MinValue and var step ? Add(key, -step) : Reply.Error("ERR decrement would overflow");

    public static Reply IncrByFloat(WorkingKey key, byte[][] args)
    {
        var sum = Sum(key, LongDouble.Parse(key.Exists ? key.String.Span : "0"u8), LongDouble.Parse(args[2]));
        key.Update(sum);
        return Reply.Bulk(sum);
    }

    public static Reply HIncrBy(WorkingKey key, byte[][] args)
    {
        var sum = Sum(Integer(args[3]), Integer(FieldOrZero(key, args[2]), "ERR hash value is not an integer"));
        key.Hash.Put(new(args[2], Digits(sum)));
        return Reply.Integer(sum);
    }

    public static Reply HIncrByFloat(WorkingKey key, byte[][] args)
    {
        var step = LongDouble.Parse(args[3]);
        if (step.Finite is null) return Reply.Error("ERR value is NaN or Infinity");
        var sum = Sum(key, LongDouble.Parse(FieldOrZero(key, args[2]), "ERR hash value is not a float"), step);
        key.Hash.Put(new(args[2], sum));
        return Reply.Bulk(sum);
    }

    private static ReadOnlySpan<byte> FieldOrZero(WorkingKey key, byte[] field) => key.Hash.Find(field) is { } old ? old.Value.Span : "0"u8;

    private static Reply Add(WorkingKey key, long step)
    {
        var sum = Sum(key.Exists ? Integer(key.String.Span) : 0, step);
        key.Update(Digits(sum));
        return Reply.Integer(sum);
    }

    private static long Sum(long a, long b) =>
        (Int128)a + b == a + b ? a + b : throw new CommandException("ERR increment or decrement would overflow");

    private static byte[] Sum(WorkingKey key, LongDouble a, LongDouble b)
    {
        // A sum can have 4,933 digits.
        key.Budget.Spend(8L * Math.Max(Math.Abs(a.Finite?.Magnitude ?? 0), Math.Abs(b.Finite?.Magnitude ?? 0)));
        return LongDouble.FormatSum(a, b);
    }
}
