namespace Quorleans.KeyValue.Store;

/// <summary>
/// The source's data for an attempt on one replica: the shard at the start of the copy, and the later operations that the destination
/// does not have yet. Not replicated: a replica loses it when it restarts.
/// </summary>
internal sealed class ExportView : IDisposable
{
    /// <summary>Precedes the cluster version whose rules apply to an operation. No kind of operation has this number.</summary>
    public const byte RulesMark = (byte)OperationKind.None;

    private readonly PayloadWriter _record = new();
    private readonly IDisposable? _files;
    private readonly Shard _live;
    private readonly long _supersededAtStart;

    /// <summary>Begins an attempt.</summary>
    /// <param name="live">The shard, which continues to be served.</param>
    /// <param name="attempt">The attempt.</param>
    /// <param name="bufferBytes">The memory for operations.</param>
    public ExportView(Shard live, int attempt, long bufferBytes)
    {
        Image = live.Clone();
        live.Cache.Pin();
        (_live, _supersededAtStart, _files, Attempt) = (live, live.Cache.SupersededBytes, Image.Cache.Stored?.Retain(), attempt);
        Operations = new OperationBacklog(bufferBytes, Image.Bytes);
    }

    /// <summary>The shard at the start.</summary>
    public Shard Image { get; }

    /// <summary>The attempt.</summary>
    public int Attempt { get; }

    /// <summary>The operations since the start.</summary>
    public OperationBacklog Operations { get; }

    /// <summary>The number of requests for operations from the destination.</summary>
    public long Asked { get; set; }

    /// <summary>The memory of the items that the live shard has replaced or evicted, and that the image keeps.</summary>
    public long PinnedBytes => Math.Min(Image.CacheBytes, _live.Cache.SupersededBytes - _supersededAtStart);

    /// <summary>Releases the files of the image and of the operations.</summary>
    public void Dispose()
    {
        _files?.Dispose();
        Operations.Dispose();
    }

    /// <summary>Records an operation that was applied to the shard.</summary>
    /// <param name="timeMs">The log time of the operation.</param>
    /// <param name="client">The sender.</param>
    /// <param name="rules">The cluster version whose rules apply; 0 for those before <see cref="ClusterFormats.Holds"/>.</param>
    /// <param name="operation">Its encoding in the batch.</param>
    /// <param name="valueBytes">The bytes of the stored values that it uses.</param>
    public void Record(long timeMs, ClientId client, int rules, ReadOnlySpan<byte> operation, long valueBytes)
    {
        _record.Clear();
        _record.Varint(timeMs);
        _record.Client(client);
        if (rules != 0)
        {
            _record.Byte(RulesMark);
            _record.Varint((long)rules);
        }

        _record.Raw(operation);
        Operations.Add(_record.Written, valueBytes);
    }
}
