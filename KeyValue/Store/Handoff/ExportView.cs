namespace Quorleans.KeyValue.Store;

/// <summary>
/// The source's data for an attempt on one replica. It has the shard at the start of the copy, and later operations that the destination does not have yet. Not
/// replicated: a replica loses it when it restarts.
/// </summary>
/// <param name="image">The shard at the start of the copy. It must not change.</param>
/// <param name="attempt">The attempt.</param>
/// <param name="budget">The maximum bytes of operations to keep.</param>
internal sealed class ExportView(Shard image, int attempt, long budget) : IDisposable
{
    /// <summary>Precedes the cluster version whose rules apply to an operation. No kind of operation has this number.</summary>
    public const byte RulesMark = (byte)OperationKind.None;

    private const int BlockBytes = 32 << 10;

    // Stored in blocks. They wait for seconds, and separate objects would be expensive for the garbage collector.
    private readonly List<Slice> _operations = [];
    private readonly PayloadWriter _record = new();
    private readonly IDisposable? _files = image.Stored?.Retain();
    private byte[] _block = [];
    private int _used;
    private int _head;

    /// <summary>The shard at the start.</summary>
    public Shard Image { get; } = image;

    /// <summary>The attempt.</summary>
    public int Attempt { get; } = attempt;

    /// <summary>The number of operations since the start that were dropped, because the destination has them.</summary>
    public long First { get; private set; }

    /// <summary>The number of operations since the start.</summary>
    public long Count => First + Kept;

    /// <summary>The number of operations in memory.</summary>
    public int Kept => _operations.Count - _head;

    /// <summary>Their size in bytes.</summary>
    public long Bytes { get; private set; }

    /// <summary>The number of requests for operations from the destination.</summary>
    public long Asked { get; set; }

    /// <summary>Releases the files of the image.</summary>
    public void Dispose() => _files?.Dispose();

    /// <summary>Records an operation that was applied to the shard.</summary>
    /// <param name="timeMs">The log time of the operation.</param>
    /// <param name="client">The sender.</param>
    /// <param name="rules">The cluster version whose rules apply; 0 for those before <see cref="ClusterFormats.Holds"/>.</param>
    /// <param name="operation">Its encoding in the batch.</param>
    /// <returns>False if the limit is exceeded; the view is then useless.</returns>
    public bool Record(long timeMs, ClientId client, int rules, ReadOnlySpan<byte> operation)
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
        if (_block.Length - _used < _record.Length) (_block, _used) = (GC.AllocateUninitializedArray<byte>(Math.Max(BlockBytes, _record.Length)), 0);
        _record.Written.CopyTo(_block.AsSpan(_used));
        _operations.Add(new Slice(_block, _used, _record.Length));
        _used += _record.Length;
        Bytes += _record.Length;
        return Bytes <= budget;
    }

    /// <summary>Drops the operations that the destination has.</summary>
    /// <param name="through">The number of operations since the start that the destination has.</param>
    public void Forget(long through)
    {
        for (; First < through && _head < _operations.Count; First++)
        {
            Bytes -= _operations[_head].Length;
            _operations[_head++] = default;
        }

        if (_head <= _operations.Count / 2) return;
        _operations.RemoveRange(0, _head);
        _head = 0;
    }

    /// <summary>Reads operations.</summary>
    /// <param name="from">The number of operations since the start to skip; at least <see cref="First"/>.</param>
    /// <param name="maxBytes">The maximum size in bytes. At least one operation is read.</param>
    /// <param name="content">The operations.</param>
    /// <returns>The value of <paramref name="from"/> for the next call.</returns>
    public long Read(long from, int maxBytes, out ReadOnlyMemory<byte> content)
    {
        var writer = new PayloadWriter((int)Math.Min(Bytes, maxBytes + 1024L));
        int index = _head + (int)(from - First);
        while (index < _operations.Count && (writer.Length == 0 || writer.Length + _operations[index].Length <= maxBytes))
            writer.Raw(_operations[index++].Span);
        content = writer.Detach();
        return First + index - _head;
    }
}
