using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// Encodes a batch of results (layout: <see cref="KeyValueCodec"/>). Reusable. Not thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ResultBatchBuilder
{
    /// <summary>The maximum size of a batch's header, in bytes.</summary>
    internal const int MaxHeaderBytes = 2 + 5;

    /// <summary>Below this a result is copied into an array of its size; above, the buffer itself is handed out.</summary>
    private const int CopyBelow = 64 << 10;

    private readonly PayloadWriter _writer = new();
    private int _scanStart;
    private int _scanCount;
    private PayloadWriter? _scanItems;

    /// <summary>Encoded bytes so far.</summary>
    public int Length => _writer.Length + (_scanItems?.Length ?? 0);

    /// <summary>Starts a batch.</summary>
    /// <param name="count">The number of results that will follow: one for each operation.</param>
    public void Begin(int count)
    {
        _writer.Clear();
        _scanItems?.Clear();
        _writer.Byte(KeyValueCodec.ResultBatch);
        _writer.Byte(KeyValueCodec.FirstVersion);
        _writer.Varint((long)count);
    }

    /// <summary>Adds a result that contains only a version.</summary>
    /// <param name="status">The outcome of the operation.</param>
    /// <param name="version">Its version, or 0.</param>
    public void Add(OperationStatus status, long version)
    {
        _writer.Byte((byte)status);
        if (version == 0)
        {
            _writer.Byte((byte)ResultParts.None);
            return;
        }

        _writer.Byte((byte)ResultParts.Version);
        _writer.Varint(version);
    }

    /// <summary>Adds the result of a Get.</summary>
    /// <param name="value">The value.</param>
    /// <param name="version">Its version.</param>
    public void AddValue(ReadOnlySpan<byte> value, long version)
    {
        _writer.Byte((byte)OperationStatus.Ok);
        _writer.Byte((byte)(ResultParts.Version | ResultParts.Value));
        _writer.Varint(version);
        _writer.Bytes(value);
    }

    /// <summary>Adds the result of an operation on a key.</summary>
    /// <param name="kind">The kind of operation.</param>
    /// <param name="reply">Its result.</param>
    public void Add(OperationKind kind, in OperationReply reply)
    {
        // An empty value is a value, too.
        if (reply.Status == OperationStatus.Ok && OperationTable.Of(kind).ReturnsValue) AddValue(reply.Value, reply.Version);
        else Add(reply.Status, reply.Version);
    }

    /// <summary>Adds the result of a transaction.</summary>
    /// <param name="status"><see cref="OperationStatus.Ok"/> or <see cref="OperationStatus.CompareFailed"/>.</param>
    /// <param name="body">The batch of its operations' results.</param>
    public void AddBody(OperationStatus status, ReadOnlySpan<byte> body) => AddBody(status, 0, body);

    /// <summary>Adds the result of a write that returns bytes.</summary>
    /// <param name="status"><see cref="OperationStatus.Ok"/> or <see cref="OperationStatus.CompareFailed"/>.</param>
    /// <param name="version">The version, or 0.</param>
    /// <param name="body">The value that it returns; of a transaction, the batch of its operations' results.</param>
    public void AddBody(OperationStatus status, long version, ReadOnlySpan<byte> body)
    {
        _writer.Byte((byte)status);
        _writer.Byte((byte)(version == 0 ? ResultParts.Value : ResultParts.Value | ResultParts.Version));
        if (version != 0) _writer.Varint(version);
        _writer.Bytes(body);
    }

    /// <summary>Adds a refusal that names the shard's owner.</summary>
    /// <param name="status"><see cref="OperationStatus.WrongShard"/> or <see cref="OperationStatus.Moving"/>.</param>
    /// <param name="owner">The owner.</param>
    public void AddOwner(OperationStatus status, OwnerHint owner)
    {
        _writer.Byte((byte)status);
        _writer.Byte((byte)ResultParts.Owner);
        _writer.Varint(owner.Group);
        _writer.Varint(owner.Epoch);
        _writer.Varint((long)owner.RetryAfterMs);
    }

    /// <summary>Starts a scan's page; then <see cref="AddScanItem"/> for each item, then <see cref="EndScan(ReadOnlySpan{byte})"/>.</summary>
    public void BeginScan()
    {
        _scanItems ??= new PayloadWriter();
        _scanItems.Clear();
        _scanStart = _writer.Length;
        _scanCount = 0;
    }

    /// <summary>Adds an item to the page.</summary>
    /// <param name="key">The key; larger than the one before.</param>
    /// <param name="value">The value.</param>
    /// <param name="version">Its version.</param>
    public void AddScanItem(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long version)
    {
        _scanItems!.Bytes(key);
        _scanItems.Varint(version);
        _scanItems.Bytes(value);
        _scanCount++;
    }

    /// <summary>Ends the page.</summary>
    /// <param name="continuation">The last key read when there may be more; empty when the page was the last.</param>
    public void EndScan(ReadOnlySpan<byte> continuation) => EndScan(continuation, coversAll: true, default);

    /// <summary>Ends a page that covers only some of the requested shards.</summary>
    /// <param name="continuation">The last key read if there may be more; empty after the last page.</param>
    /// <param name="covered">The covered shards, as <see cref="ShardBits"/>; empty for none.</param>
    public void EndScan(ReadOnlySpan<byte> continuation, ReadOnlySpan<byte> covered) => EndScan(continuation, coversAll: false, covered);

    /// <summary>The encoded batch in an array of its own, exactly as long.</summary>
    public byte[] ToArray() => _writer.ToArray();

    /// <summary>The encoded batch, which the caller owns.</summary>
    public ReadOnlyMemory<byte> Build() => _writer.Length < CopyBelow ? _writer.ToArray() : _writer.Detach();

    private void EndScan(ReadOnlySpan<byte> continuation, bool coversAll, ReadOnlySpan<byte> covered)
    {
        ResultParts parts = ResultParts.Items;
        if (!continuation.IsEmpty) parts |= ResultParts.Continuation;
        if (!coversAll) parts |= ResultParts.Covered;
        _writer.Truncate(_scanStart);
        _writer.Byte((byte)OperationStatus.Ok);
        _writer.Byte((byte)parts);
        _writer.Varint((long)_scanCount);
        _writer.Raw(_scanItems!.Written);
        if (!continuation.IsEmpty) _writer.Bytes(continuation);
        if (!coversAll) _writer.Bytes(covered);
        _scanItems.Clear();
    }
}
