using System.Buffers.Binary;
using System.Buffers.Text;

namespace Quorleans.KeyValue;

/// <summary>
/// Reads a patch from untrusted bytes. It makes a value from new bytes and from ranges of stored values, its sources.
/// <see cref="PatchEncoder"/> writes it, and docs/internals/on-disk-messages.md has the layout.
/// </summary>
internal readonly ref struct ValuePatch
{
    public const byte Format = 0xd1;
    public const int MostSources = 4, Insert = 0, Copy = 1, Renumber = 2;

    private readonly ReadOnlySpan<byte> _sources, _instructions;
    private readonly uint _checksum;

    public ValuePatch(ReadOnlySpan<byte> patch)
    {
        PayloadReader reader = new(patch);
        if (reader.Byte() != Format) return;
        int length = (int)reader.Varint(Array.MaxLength);
        ReadOnlySpan<byte> checksum = reader.Raw(sizeof(uint));
        (int count, int first) = ((int)reader.Varint(MostSources), reader.Position);
        for (int i = 0; i < count; i++) reader.Bytes();
        if (reader.Failed) return;
        (IsValid, Length, SourceCount, _checksum) = (true, length, count, BinaryPrimitives.ReadUInt32LittleEndian(checksum));
        _sources = patch[first..reader.Position];
        _instructions = patch[reader.Position..];
    }

    /// <summary>Whether its header can be read.</summary>
    public bool IsValid { get; }

    /// <summary>The length of the result; 0 unless it is valid.</summary>
    public int Length { get; }

    /// <summary>The number of keys that it names. Without any, the only source is the patched key.</summary>
    public int SourceCount { get; }

    public static bool Is(OperationKind kind) => kind is OperationKind.Patch or OperationKind.CompareAndPatch;

    /// <summary>The length of the value that an operation makes from a patch; 0 for other operations.</summary>
    public static int LengthOf(in OperationView operation) => Is(operation.Kind) ? new ValuePatch(operation.Value).Length : 0;

    /// <summary>The key of a source, below <see cref="SourceCount"/>.</summary>
    public ReadOnlySpan<byte> Source(int number)
    {
        PayloadReader reader = new(_sources);
        for (int i = 0; i < number; i++) reader.Bytes();
        return reader.Bytes();
    }

    /// <summary>Makes the value, and changes nothing.</summary>
    /// <returns>Null if the patch is malformed, or if the result has another length or checksum.</returns>
    public byte[]? TryApply(IStoredKeys keys, ReadOnlySpan<byte> key)
    {
        if (!IsValid) return null;
        byte[] value = GC.AllocateUninitializedArray<byte>(Length);
        Span<byte> rest = value;
        PayloadReader reader = new(_instructions);
        ReadOnlySpan<byte> source = default;
        (Renumbering renumbering, int current) = (default, -1);
        while (reader.Remaining > 0)
        {
            long head = reader.Varint(((long)int.MaxValue << 2) | 3);
            (int count, int kind) = ((int)(head >> 2), (int)(head & 3));
            long argument = kind == Insert ? 0 : reader.Varint(uint.MaxValue);
            if (reader.Failed || kind > Renumber) return null;
            if (kind == Renumber)
            {
                renumbering = new Renumbering(count, (int)(argument >> 1) ^ -(int)(argument & 1));
            }
            else if (kind == Insert)
            {
                if (!TryWrite(reader.Raw(count), ref rest) || reader.Failed) return null;
            }
            else
            {
                (int from, int number) = ((int)(argument >> 2), (int)(argument & 3));
                if (number >= Math.Max(1, SourceCount)) return null;
                if (number != current && keys.Read(SourceCount == 0 ? key : Source(number), out source) == 0) return null;
                current = number;
                if (count > source.Length - from || !TryCopy(source, from, from + count, renumbering, ref rest)) return null;
            }
        }

        return rest.IsEmpty && Crc32C.Append(0, value) == _checksum ? value : null;
    }

    private static bool TryCopy(ReadOnlySpan<byte> source, int from, int to, Renumbering renumbering, ref Span<byte> rest)
    {
        for (; renumbering.TryFind(source, from, to, out ObjectId id); from = id.End)
        {
            if (id.End > to || !TryWrite(source[from..id.Digits], ref rest)) return false;
            if (!Utf8Formatter.TryFormat((long)id.Number + renumbering.Amount, rest, out int digits)) return false;
            rest = rest[digits..];
        }

        return TryWrite(source[from..to], ref rest);
    }

    private static bool TryWrite(scoped ReadOnlySpan<byte> bytes, ref Span<byte> rest)
    {
        if (!bytes.TryCopyTo(rest)) return false;
        rest = rest[bytes.Length..];
        return true;
    }
}
