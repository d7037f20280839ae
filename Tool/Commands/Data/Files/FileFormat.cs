namespace OrleansKv.Silo.Data.Files;

/// <summary>The forms of files of keys.</summary>
internal enum FileFormat
{
    /// <summary>JSON lines. An import reads other JSON under this name too.</summary>
    Jsonl,

    /// <summary>CSV, also with semicolons or tabs.</summary>
    Csv,
}
