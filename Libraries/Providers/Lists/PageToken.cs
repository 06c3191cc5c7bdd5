using System.Buffers.Binary;
using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Quorleans.Providers.Indexes;

namespace Quorleans.Providers.Lists;

/// <summary>The place at which the next page of a query begins.</summary>
/// <remarks>
/// The checksum covers the index and the query's range. It has no secret and only detects mistakes. Other tenants' rows are safe without
/// it, because a position can only narrow the range. The index's id is left out, so a token outlives a rebuild and a restore.
/// </remarks>
/// <param name="Position">The last entry that the previous page has handled.</param>
/// <param name="Skip">The matching states that remain to be skipped, if that page was partial.</param>
internal readonly record struct PageToken(string Position, int Skip)
{
    public const int MaxSkip = 10_000;

    private const byte Format = 1;
    private const int HeaderBytes = 3, ChecksumBytes = 8, MaxCharacters = 8_000;

    /// <summary>Reads a token.</summary>
    /// <returns>Null if it is damaged, or belongs to another query.</returns>
    public static PageToken? TryParse(string text, IndexDefinition index, EntryRange range)
    {
        if (text.Length > MaxCharacters || !Base64Url.IsValid(text)) return null;
        byte[] bytes = new byte[Base64Url.GetMaxDecodedLength(text.Length)];
        Base64Url.DecodeFromChars(text, bytes, out _, out int length);
        if (length <= HeaderBytes + ChecksumBytes) return null;

        string position = Encoding.ASCII.GetString(bytes.AsSpan(HeaderBytes..(length - ChecksumBytes)));
        PageToken token = new(position, BinaryPrimitives.ReadUInt16LittleEndian(bytes.AsSpan(1)));
        bool isValid = token.Skip <= MaxSkip && range.Contains(position) && token.Encode(index, range) == text;
        return isValid ? token : null;
    }

    public string Encode(IndexDefinition index, EntryRange range)
    {
        byte[] content = [Format, 0, 0, .. IndexKeys.Bytes(Position)];
        BinaryPrimitives.WriteUInt16LittleEndian(content.AsSpan(1), (ushort)Skip);
        string query = FormattableString.Invariant(
            $"{index.Prefix}\n{index.Suffix}\n{index.Name}\n{index.ValueType}\n{index.Version}\n{range.From}\n{range.To}\n");
        byte[] hash = SHA256.HashData([.. Encoding.UTF8.GetBytes(query), .. content]);
        return Base64Url.EncodeToString([.. content, .. hash.AsSpan(0, ChecksumBytes)]);
    }
}
