namespace OrleansKv.Redis;

internal sealed class WorkingKey(StoredValue? value, CommandContext context)
{
    public bool IsChanged => false;
    public StoredValue? ToValue() => value;
    public byte[] Run(KeyCommand run, byte[][] args) => run(this, args).Encode(context.IsResp3);
}
