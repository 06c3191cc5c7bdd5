using System.Buffers.Binary;
using System.Buffers.Text;

namespace Quorleans.Clerk;

/// <summary>
/// The continuation token of a scan: base64url of a version, a checksum over version, range and key, and the last key read.
/// The checksum detects mistakes, such as a token of another scan. It does not prevent forgery, which would have no benefit.
/// </summary>
internal static class ScanToken
{
    private const byte Version = 1;
    private const int HeaderBytes = 1 + 8;

    /// <summary>Creates the token after a page.</summary>
    /// <param name="request">The scan.</param>
    /// <param name="after">The last key read.</param>
    public static string Create(ScanRequest request, ReadOnlySpan<byte> after)
    {
        byte[] token = new byte[HeaderBytes + after.Length];
        token[0] = Version;
        BinaryPrimitives.WriteUInt64BigEndian(token.AsSpan(1), Check(request, after));
        after.CopyTo(token.AsSpan(HeaderBytes));
        return Base64Url.EncodeToString(token);
    }

    /// <summary>Reads a token.</summary>
    /// <param name="request">The scan to continue.</param>
    /// <param name="token">The token.</param>
    /// <param name="after">The last key of the previous page.</param>
    /// <returns>Null, or the error message.</returns>
    public static string? Read(ScanRequest request, string token, out ReadOnlyMemory<byte> after)
    {
        after = default;
        if (token.Length > 1 << 18 || !Base64Url.IsValid(token)) return NotOne;
        byte[] bytes = Base64Url.DecodeFromChars(token);
        if (bytes.Length <= HeaderBytes) return NotOne;
        if (bytes[0] != Version) return $"The continuation token has format {bytes[0]}; this program knows {Version}. Begin the scan again.";
        ReadOnlyMemory<byte> key = bytes.AsMemory(HeaderBytes);
        if (BinaryPrimitives.ReadUInt64BigEndian(bytes.AsSpan(1)) != Check(request, key.Span)) return NotOne;
        after = key;
        return null;
    }

    private const string NotOne =
        "The continuation token is invalid, or belongs to a scan with another prefix, from or to. Pass the token of the previous page with the same range.";

    private static ulong Check(ScanRequest request, ReadOnlySpan<byte> after)
    {
        ulong hash = TokenHash.Add(TokenHash.Start, [Version]);
        hash = TokenHash.Add(hash, request.Prefix.Span);
        hash = TokenHash.Add(hash, request.From.Span);
        hash = TokenHash.Add(hash, request.To.Span);
        return TokenHash.Add(hash, after);
    }
}
