using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// Reads a batch of writes without copying: keys and values are slices of the payload. Checks shape only; limits are
/// <see cref="BatchValidator"/>'s.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public ref struct WriteBatchReader
{
    private readonly ReadOnlySpan<byte> _payload;
    private readonly byte _version;
    private PayloadReader _reader;
    private int _read;
    private int _start;
    private byte _needed;

    /// <summary>Opens a batch.</summary>
    /// <param name="payload">The encoded batch.</param>
    public WriteBatchReader(ReadOnlySpan<byte> payload)
    {
        _payload = payload;
        _reader = new PayloadReader(payload);
        Error = KeyValueCodec.ReadHeader(ref _reader, KeyValueCodec.WriteBatch, "batch of writes", out _version, KeyValueCodec.Version);
        if (Error.IsError) return;
        Client = _reader.Client();
        Count = (int)_reader.Varint(int.MaxValue);
        if (_reader.Failed) Error = KeyValueCodec.Malformed("The batch of writes ends within its header.");
        else if (Client.IsNone) Error = KeyValueCodec.Malformed("The batch of writes has client id 0, which is not a client.");
        else if (Count == 0) Error = KeyValueCodec.Malformed("The batch of writes has no operation.");
        if (Error.IsError) Count = 0;
    }

    /// <summary>The client that sent the operations.</summary>
    public ClientId Client { get; }

    /// <summary>The number of operations according to the header. Do not allocate by it, because it is not validated yet.</summary>
    public int Count { get; }

    /// <summary>The error in the batch, as far as it was read.</summary>
    public ValidationError Error { get; private set; }

    /// <summary>Reads the next operation.</summary>
    /// <param name="operation">The operation; its key may be empty.</param>
    /// <returns>False at the end and at the first mistake: see <see cref="Error"/>.</returns>
    public bool TryRead(out WriteOperationView operation)
    {
        operation = default;
        if (_read == Count || Error.IsError) return false;

        _start = _reader.Position;
        WriteOperationView read = default;
        if (ReadOperation(ref _reader, ref read) is { } problem) return Fail(problem);
        operation = read;
        _needed = Math.Max(_needed, read.Format);
        if (_needed > _version) return Fail($"a batch of format {_version} has no {read.Kind} that needs format {_needed}");
        if (++_read == Count && !_reader.AtEnd) return Fail($"{_reader.Remaining} bytes follow it, the last one");
        if (_read == Count && _needed < _version) return Fail($"the batch has format {_version}, and its operations need only {_needed}");
        return true;
    }

    /// <summary>The bytes of the operation read last, which <see cref="ReadOperation"/> reads.</summary>
    public readonly ReadOnlySpan<byte> Encoded => _payload[_start.._reader.Position];

    /// <summary>Reads one write, without the batch's header.</summary>
    /// <param name="reader">The reader, at the write's position.</param>
    /// <param name="operation">The write.</param>
    /// <returns>Null, or the error message.</returns>
    public static string? ReadOperation(ref PayloadReader reader, ref WriteOperationView operation)
    {
        operation.Read.Kind = (OperationKind)reader.Byte();
        operation.Sequence = reader.Varint();
        long aboveFloor = reader.Varint();
        operation.DeadlineMs = reader.Varint();
        operation.Read.Key = reader.Bytes();
        if (OperationTable.Find(operation.Kind) is not { IsWrite: true } info)
            return reader.Failed ? "the batch ends within it" : $"{(byte)operation.Kind} is not a kind of write";
        operation.Format = info.Format;
        if (reader.Arguments(info, out long number, out ReadOnlySpan<byte> value) is { } mistake) return mistake;
        operation.Read.Number = number;
        operation.Read.Value = value;
        if (operation.Kind == OperationKind.Transaction && !reader.Failed && CheckTransaction(ref operation) is { } problem) return problem;
        if (operation.Kind == OperationKind.CommitStep && !reader.Failed)
        {
            if (CommitStep.Read(operation.Read, out CommitStep step) is { } misstep) return misstep;
            operation.Format = Math.Max(operation.Format, step.Format);
        }

        bool isOfGroup = operation.Kind == OperationKind.GroupTransaction && !reader.Failed;
        if (isOfGroup && TransactionCodec.Check(GroupTransaction.BodyOf(value), out _) is { } flaw) return flaw;
        if (reader.Failed) return "the batch ends within it, or a number is out of range";
        if (operation.Sequence < 1) return "its sequence is 0; sequences start with 1";
        if (aboveFloor < 1 || aboveFloor > operation.Sequence) return "its acknowledged floor is not below its sequence";
        operation.Floor = operation.Sequence - aboveFloor;
        return null;
    }

    private static string? CheckTransaction(ref WriteOperationView operation)
    {
        string? problem = TransactionCodec.Check(operation.Value, out _, out byte format);
        operation.Format = format;
        return problem ?? (operation.Key.SequenceEqual(TransactionCodec.FirstKey(operation.Value)) ? null : "its key is not the first that its transaction names");
    }

    private bool Fail(string what)
    {
        Error = KeyValueCodec.Malformed($"Write {_read + 1} of {Count} is malformed: {what}.");
        return false;
    }
}
