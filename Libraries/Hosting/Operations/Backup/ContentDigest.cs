using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;

namespace Quorleans.Hosting;

/// <summary>
/// Counts items and sums up a hash of each key with its value. Two stores with the same items have the same digest, whatever their shards and the order of
/// reading are.
/// </summary>
internal sealed class ContentDigest
{
    private UInt128 _sum;

    /// <summary>The number of items.</summary>
    public long Keys { get; private set; }

    /// <summary>The bytes of their keys and values.</summary>
    public long Bytes { get; private set; }

    /// <summary>Adds an item.</summary>
    public void Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        byte[] item = new byte[sizeof(int) + key.Length + value.Length];
        BinaryPrimitives.WriteInt32LittleEndian(item, key.Length);
        key.CopyTo(item.AsSpan(sizeof(int)));
        value.CopyTo(item.AsSpan(sizeof(int) + key.Length));
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(item, hash);
        _sum = unchecked(_sum + BinaryPrimitives.ReadUInt128BigEndian(hash));
        Keys++;
        Bytes += key.Length + value.Length;
    }

    /// <summary>The digest in hexadecimal.</summary>
    public override string ToString() => _sum.ToString("x32", CultureInfo.InvariantCulture);
}
