using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;

namespace Quorleans.Providers.Storage;

/// <summary>Identifies one write of a state. A record holds the id of the write that made it, which tells a writer without an answer whether its write took effect.</summary>
/// <param name="High">The first half.</param>
/// <param name="Low">The second half.</param>
internal readonly record struct WriteId(ulong High, ulong Low)
{
    /// <summary>Bytes of an id.</summary>
    public const int Size = 16;

    private static readonly ulong Process = BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong)));
    private static ulong s_last = BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong)));

    /// <summary>
    /// The <see cref="StateWriter.Tag"/> of the provider that made the id. Other writers and earlier versions have random bits here.
    /// </summary>
    public uint Writer => (uint)(High >> 32);

    /// <summary>
    /// An id that no other write has: random bits of the process, and a counter of 64 bits that begins at a random number.
    /// </summary>
    /// <param name="writer">The provider that writes, if any.</param>
    public static WriteId Next(StateWriter? writer = null) =>
        new(writer is null ? Process : ((ulong)writer.Tag << 32) | (uint)Process, Interlocked.Increment(ref s_last));

    /// <summary>Reads an id.</summary>
    /// <param name="bytes">At least <see cref="Size"/> bytes.</param>
    public static WriteId Read(ReadOnlySpan<byte> bytes) =>
        new(BinaryPrimitives.ReadUInt64BigEndian(bytes), BinaryPrimitives.ReadUInt64BigEndian(bytes[sizeof(ulong)..]));

    /// <summary>Reads the result of <see cref="ToString"/>.</summary>
    public static bool TryParse(ReadOnlySpan<char> text, out WriteId id)
    {
        bool isValid = UInt128.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out UInt128 number);
        id = new WriteId((ulong)(number >> 64), (ulong)number);
        return isValid && text.Length == 2 * Size;
    }

    /// <summary>Writes the id.</summary>
    /// <param name="bytes">At least <see cref="Size"/> bytes.</param>
    public void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteUInt64BigEndian(bytes, High);
        BinaryPrimitives.WriteUInt64BigEndian(bytes[sizeof(ulong)..], Low);
    }

    /// <inheritdoc/>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{High:X16}{Low:X16}");
}
