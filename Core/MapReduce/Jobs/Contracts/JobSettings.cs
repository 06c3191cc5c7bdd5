namespace Quorleans.MapReduce;

/// <summary>The settings of a job that are the same in one process and on a cluster: how it reads its inputs and writes its output.</summary>
public abstract record JobSettings
{
    /// <summary>
    /// How files are divided into records: <c>lines</c>, <c>csv</c>, <c>tsv</c>, <c>json</c>, <c>jsonl</c>, or <c>fixed:N</c> for N bytes each; null if the application decides.
    /// </summary>
    public string? Format { get; init; }

    /// <summary>The separator of CSV fields: a character, or <c>tab</c>. Null: it is detected from each file's header.</summary>
    public string? Separator { get; init; }

    /// <summary>
    /// The number of the record with the names of the columns in CSV and TSV files, from 1; 0 if there is none. Default: 1.
    /// </summary>
    public int Header { get; init; } = 1;

    /// <summary>The encoding of text that has no byte-order mark and is not valid UTF-8; null: there is no such text.</summary>
    public string? Encoding { get; init; }

    /// <summary>
    /// Whether to count bytes that are invalid in their encoding and continue, even if the application refuses them. Default: false.
    /// </summary>
    public bool KeepInvalid { get; init; }

    /// <summary>The folder that will hold the output.</summary>
    public required string Output { get; init; }

    /// <summary>Whether the output may replace that of an earlier job. Any other folder is refused. Default: false.</summary>
    public bool Overwrite { get; init; }

    /// <summary>
    /// The number of reduce tasks and output files, unless the application fixes it. With 0 the mapper's pairs are the output, in input
    /// order. Default: 10.
    /// </summary>
    public int Reducers { get; init; } = 10;

    /// <summary>Whether the names of more than ten output files have no leading zeros. Default: false.</summary>
    public bool PlainNames { get; init; }

    /// <summary>How output files are compressed: <c>gzip</c>, <c>zstd</c>, or null. Default: null, no compression.</summary>
    public string? Compression { get; init; }

    /// <summary>The memory of a task's pairs in bytes; more go to the disk. Default: 128 MiB.</summary>
    public long MemoryBytes { get; init; } = 128L << 20;

    /// <summary>The size of a split in bytes; 0: chosen by the input's size. Default: 0.</summary>
    public long SplitBytes { get; init; }

    /// <summary>
    /// The number of map tasks, from 1 to 10,000; it overrides <see cref="SplitBytes"/>. There are fewer if the input cannot be cut that
    /// often. Default: null, which chooses it by the input and the slots.
    /// </summary>
    public int? Maps { get; init; }

    /// <summary>The longest record in bytes. Default: 64 MiB.</summary>
    public int MaxRecordBytes { get; init; } = 64 << 20;

    /// <summary>
    /// The maximum number of malformed records and records on which the job's mappers fail. They are skipped. Default: 0.
    /// </summary>
    public long MaxBadRecords { get; init; }

    /// <summary>Whether the output is durable before it appears. Default: true.</summary>
    public bool Durable { get; init; } = true;
}
