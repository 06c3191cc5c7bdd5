using System.Buffers.Binary;
using System.Buffers.Text;
using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>
/// The token of a watch: base64url of a format, a checksum over the keys and the rest, the history (only in format 2), the number of
/// revisions, and the revision of each watched shard.
/// </summary>
internal static class WatchToken
{
    private const byte WithoutHistory = 1, WithHistory = 2;
    private const int HeaderBytes = 1 + 8;

    /// <summary>Creates a token.</summary>
    /// <param name="range">The watched keys.</param>
    /// <param name="history">The history to which the revisions belong; 0 for a token without one, which all programs can read.</param>
    /// <param name="revisions">A revision for each watched shard.</param>
    public static string Create(KeyRange range, long history, ReadOnlySpan<long> revisions)
    {
        var writer = new PayloadWriter(HeaderBytes + 16 + (4 * revisions.Length));
        writer.Byte(history == 0 ? WithoutHistory : WithHistory);
        writer.Reserve(8).Clear();
        if (history != 0) BinaryPrimitives.WriteInt64BigEndian(writer.Reserve(sizeof(long)), history);
        writer.Varint((long)revisions.Length);
        foreach (long revision in revisions) writer.Varint(revision);
        byte[] token = writer.ToArray();
        BinaryPrimitives.WriteUInt64BigEndian(token.AsSpan(1), Check(range, token.AsSpan(HeaderBytes)));
        return Base64Url.EncodeToString(token);
    }

    /// <summary>Reads a token.</summary>
    /// <param name="range">The watched keys.</param>
    /// <param name="token">The token.</param>
    /// <param name="count">The number of watched shards.</param>
    /// <param name="history">The history to which the revisions belong; 0 if the token names none.</param>
    /// <param name="revisions">A revision for each shard.</param>
    /// <returns>Null, or the error message.</returns>
    public static string? Read(KeyRange range, string token, int count, out long history, out long[] revisions)
    {
        (history, revisions) = (0, []);
        if (token.Length > 1 << 17 || !Base64Url.IsValid(token)) return NotOne;
        byte[] bytes = Base64Url.DecodeFromChars(token);
        if (bytes.Length <= HeaderBytes) return NotOne;
        if (bytes[0] is not (WithoutHistory or WithHistory))
            return $"The token has format {bytes[0]}; this program knows {WithoutHistory} and {WithHistory}. Begin the watch again.";
        ReadOnlySpan<byte> rest = bytes.AsSpan(HeaderBytes);
        if (BinaryPrimitives.ReadUInt64BigEndian(bytes.AsSpan(1)) != Check(range, rest)) return NotOne;
        var reader = new PayloadReader(rest);
        if (bytes[0] == WithHistory && !BinaryPrimitives.TryReadInt64BigEndian(reader.Raw(sizeof(long)), out history)) return NotOne;
        if (reader.Varint() != count) return NotOne;
        revisions = new long[count];
        for (int i = 0; i < count; i++) revisions[i] = reader.Varint();
        return reader.AtEnd ? null : NotOne;
    }

    private const string NotOne = "The token is invalid, or belongs to a watch of other keys. Pass the watch's own token with the same key, prefix, from and to.";

    private static ulong Check(KeyRange range, ReadOnlySpan<byte> rest)
    {
        ulong hash = TokenHash.Add(TokenHash.Add(TokenHash.Start, range.From.Span), range.To.Span);
        return TokenHash.Add(hash, rest);
    }
}
