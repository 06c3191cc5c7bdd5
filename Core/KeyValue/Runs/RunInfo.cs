using System.Buffers.Binary;
using System.Text;

namespace Quorleans.KeyValue.Runs;

/// <summary>The format of a run and of its description. The numbers are stored.</summary>
internal enum RunFormat
{
    Plain = 1,

    /// <summary>Blocks may be compressed, and the description has the bounds of the keys.</summary>
    Compressed = 2,
}

/// <summary>All that is needed to open a run. A manifest stores it, under its own checksum (docs/internals/on-disk-runs.md).</summary>
internal sealed record RunInfo
{
    private const int MaxHeight = 64;

    public RunFormat Format { get; init; } = RunFormat.Plain;

    public KeyBounds Bounds { get; init; } = KeyBounds.Unknown;

    /// <summary>The name of the file.</summary>
    public required string File { get; init; }

    /// <summary>The length of the file, which other runs may share.</summary>
    public long FileBytes { get; init; }

    /// <summary>The run's position in the file. Its bytes do not depend on it.</summary>
    public long Offset { get; init; }

    /// <summary>The run's length in the file; 0 if it has no entries.</summary>
    public long Length { get; init; }

    /// <summary>Enters each checksum, so that a block of another run is detected.</summary>
    public ulong Salt { get; init; }

    /// <summary>The length of the index's root, which is the last block.</summary>
    public int RootBytes { get; init; }

    /// <summary>The number of the index's levels.</summary>
    public int Height { get; init; }

    /// <summary>The run has the shard's changes after this revision.</summary>
    public long AfterRevision { get; init; }

    /// <summary>The run has the shard's changes up to and including this revision.</summary>
    public long LastRevision { get; init; }

    /// <summary>The highest version of an item or revision of a mark.</summary>
    public long MaxVersion { get; init; }

    /// <summary>The number of keys with a value.</summary>
    public long Items { get; init; }

    /// <summary>The number of deletion marks.</summary>
    public long Marks { get; init; }

    /// <summary>The bytes of all keys and values, including the keys of marks.</summary>
    public long Bytes { get; init; }

    /// <summary>Reads the result of <see cref="ToBytes"/>.</summary>
    /// <param name="from">The bytes.</param>
    /// <param name="at">The position; advanced.</param>
    /// <exception cref="InvalidDataException">The bytes are malformed or of a later format.</exception>
    public static RunInfo Read(ReadOnlySpan<byte> from, ref int at)
    {
        if (from.Length - at < 1 + sizeof(ulong)) throw Malformed();
        var format = (RunFormat)from[at];
        if (!Enum.IsDefined(format))
            throw new InvalidDataException($"A run has format {format:d}, but this program reads only up to {RunFormat.Compressed:d}.");
        ulong salt = BinaryPrimitives.ReadUInt64LittleEndian(from[(at + 1)..]);
        at += 1 + sizeof(ulong);
        string file = Encoding.UTF8.GetString(Field(from, ref at));
        if (file.Length == 0) throw Malformed();
        var info = new RunInfo
        {
            Format = format,
            File = file,
            Salt = salt,
            FileBytes = Number(from, ref at),
            Offset = Number(from, ref at),
            Length = Number(from, ref at),
            RootBytes = (int)Number(from, ref at, BlockFrame.MaxBytes),
            Height = (int)Number(from, ref at, MaxHeight),
            AfterRevision = Number(from, ref at),
            LastRevision = Number(from, ref at),
            MaxVersion = Number(from, ref at),
            Items = Number(from, ref at),
            Marks = Number(from, ref at),
            Bytes = Number(from, ref at),
            Bounds = format == RunFormat.Plain ? KeyBounds.Unknown : new(Field(from, ref at), Field(from, ref at)),
        };
        return info.RootBytes > info.Length || (info.Height == 0) != (info.Length == 0) ? throw Malformed() : info;
    }

    /// <summary>Encodes the description, in about 70 bytes and the bounds.</summary>
    public byte[] ToBytes()
    {
        var to = new ByteBuffer();
        to.Add([(byte)Format]);
        BinaryPrimitives.WriteUInt64LittleEndian(to.Extend(sizeof(ulong)), Salt);
        AddField(Encoding.UTF8.GetBytes(File));
        ReadOnlySpan<long> numbers =
            [FileBytes, Offset, Length, RootBytes, Height, AfterRevision, LastRevision, MaxVersion, Items, Marks, Bytes];
        foreach (long number in numbers) to.AddNumber(number);
        if (Format != RunFormat.Plain)
        {
            AddField(Bounds.First);
            AddField(Bounds.Last);
        }

        return to.Span.ToArray();

        void AddField(byte[] bytes)
        {
            to.AddNumber(bytes.Length);
            to.Add(bytes);
        }
    }

    private static byte[] Field(ReadOnlySpan<byte> from, ref int at)
    {
        int length = (int)Number(from, ref at, int.MaxValue);
        if (length > from.Length - at) throw Malformed();
        at += length;
        return from[(at - length)..at].ToArray();
    }

    private static long Number(ReadOnlySpan<byte> from, ref int at, long max = long.MaxValue) =>
        Leb128.TryRead(from, ref at, out long number) && number <= max ? number : throw Malformed();

    private static InvalidDataException Malformed() => new("The description of a run is malformed.");
}
