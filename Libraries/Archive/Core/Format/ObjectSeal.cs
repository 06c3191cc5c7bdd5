using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

namespace Quorleans.Archive;

/// <summary>
/// Protects the header and the blocks of one object, by AES-GCM or by a hash. Both cover the object's name and the block's position.
/// <code>
/// object = "QARC"  format(1 byte)  key id(8)  salt(16)  header's length(4)  header  block*
/// </code>
/// </summary>
internal sealed class ObjectSeal
{
    public const int PrefixBytes = LengthAt + sizeof(int), TagBytes = 16;
    private const byte FirstFormat = 1, Format = 2;
    private const int FormatAt = 4, IdAt = FormatAt + 1, SaltAt = IdAt + ArchiveKeys.IdBytes, LengthAt = SaltAt + 16;
    private const int NonceBytes = 12, MostHeaderBytes = 64 << 20;
    private readonly byte[] _context;
    private readonly byte[]? _key;

    /// <summary>Reads the start of an object.</summary>
    /// <exception cref="ArchiveException">It is damaged, of a newer format, or encrypted with another key.</exception>
    public ObjectSeal(string name, ReadOnlySpan<byte> start, ArchiveKeys keys)
    {
        Name = name;
        if (start.Length < PrefixBytes || !start.StartsWith(Magic)) throw ArchiveException.Damaged(name);
        if (start[FormatAt] is not (FirstFormat or Format))
            throw ArchiveException.Locked(name, $"has format {start[FormatAt]}, and this program knows {Format}. Upgrade it.");
        HeaderBytes = BinaryPrimitives.ReadInt32LittleEndian(start[LengthAt..]);
        if (HeaderBytes is < TagBytes or > MostHeaderBytes) throw ArchiveException.Damaged(name);
        _context = [.. start[..PrefixBytes], .. Encoding.UTF8.GetBytes(name)];
        if (!start[IdAt..SaltAt].ContainsAnyExcept((byte)0)) return;
        _key = keys.Find(start[IdAt..SaltAt], start[SaltAt..LengthAt]) ?? throw ArchiveException.Locked(
            name, $"is encrypted{(keys.CurrentId.ContainsAnyExcept((byte)0) ? " with another key" : "")}. Give the "
            + "archive's key and all earlier ones: in ArchiveKey, or to the CLI in QUORLEANS_ARCHIVE_KEY or by --archive-key-file.");
    }

    public string Name { get; }

    public bool IsEncrypted => _key is not null;

    /// <summary>The stored length of the header.</summary>
    public int HeaderBytes { get; }

    private static ReadOnlySpan<byte> Magic => "QARC"u8;

    /// <summary>Builds an object.</summary>
    public static byte[] Encode(string name, ObjectHeader header, IReadOnlyList<Block> blocks, ArchiveKeys keys)
    {
        header = header with { Blocks = [.. blocks.Select(static block => block.Info)] };
        byte[] json = Block.Compress(JsonSerializer.SerializeToUtf8Bytes(header, OwnJson.Web));
        byte[] bytes = new byte[PrefixBytes + json.Length + TagBytes + blocks.Sum(static block => block.Info.Length)];
        Magic.CopyTo(bytes);
        // Until all nodes have tails, an earlier program may be the next writer.
        bytes[FormatAt] = header.Chains is null ? FirstFormat : Format;
        keys.CurrentId.CopyTo(bytes.AsSpan(IdAt));
        RandomNumberGenerator.Fill(bytes.AsSpan(SaltAt..LengthAt));
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(LengthAt), json.Length + TagBytes);

        ObjectSeal seal = new(name, bytes, keys);
        int at = PrefixBytes + seal.Close(-1, json, bytes.AsSpan(PrefixBytes));
        for (int i = 0; i < blocks.Count; i++) at += seal.Close(i, blocks[i].Bytes, bytes.AsSpan(at));
        return bytes;
    }

    /// <summary>Checks and reads the header.</summary>
    /// <param name="start">The object's first bytes.</param>
    public ObjectHeader ReadHeader(ReadOnlySpan<byte> start) => start.Length < PrefixBytes + HeaderBytes
        ? throw ArchiveException.Damaged(Name)
        : JsonSerializer.Deserialize<ObjectHeader>(Open(-1, start.Slice(PrefixBytes, HeaderBytes)), OwnJson.Web)!;

    /// <summary>Checks a block, and returns its content.</summary>
    /// <param name="position">The block's position; -1 for the header.</param>
    /// <param name="stored">Its stored bytes.</param>
    public byte[] Open(int position, ReadOnlySpan<byte> stored)
    {
        ReadOnlySpan<byte> frame = stored[..^TagBytes], tag = stored[^TagBytes..];
        if (_key is null) return tag.SequenceEqual(Hash(position, frame)) ? Block.Decompress(frame) : throw ArchiveException.Damaged(Name);
        try
        {
            using AesGcm aes = new(_key, TagBytes);
            byte[] plain = new byte[frame.Length];
            aes.Decrypt(NonceOf(position), frame, tag, plain, _context);
            return Block.Decompress(plain);
        }
        catch (AuthenticationTagMismatchException)
        {
            throw ArchiveException.Damaged(Name);
        }
    }

    // Each object has a key of its own.
    private static byte[] NonceOf(int position)
    {
        byte[] nonce = new byte[NonceBytes];
        BinaryPrimitives.WriteInt32LittleEndian(nonce, position);
        return nonce;
    }

    private int Close(int position, byte[] frame, Span<byte> target)
    {
        Span<byte> tag = target.Slice(frame.Length, TagBytes);
        if (_key is null)
        {
            frame.CopyTo(target);
            Hash(position, frame).CopyTo(tag);
        }
        else
        {
            using AesGcm aes = new(_key, TagBytes);
            aes.Encrypt(NonceOf(position), frame, target[..frame.Length], tag, _context);
        }

        return frame.Length + TagBytes;
    }

    private byte[] Hash(int position, ReadOnlySpan<byte> frame)
    {
        using IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(_context);
        hash.AppendData(NonceOf(position));
        hash.AppendData(frame);
        return hash.GetHashAndReset()[..TagBytes];
    }
}
