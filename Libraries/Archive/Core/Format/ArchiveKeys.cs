using System.Security.Cryptography;
using System.Text;

namespace Quorleans.Archive;

/// <summary>The secrets of an archive. The first one encrypts, and all decrypt. Without any, objects only have checksums.</summary>
internal sealed class ArchiveKeys
{
    public const int IdBytes = 8;
    private const int LeastLength = 32, KeyBytes = 32;
    private readonly (byte[] Id, byte[] Secret)[] _keys;

    /// <summary>Reads the keys.</summary>
    /// <param name="text">Secrets, separated by commas or white space; null for none.</param>
    /// <exception cref="ArchiveException">See <see cref="FindProblem"/>.</exception>
    public ArchiveKeys(string? text)
    {
        if (FindProblem(text) is { } problem) throw new ArchiveException(ArchiveError.Misconfigured, problem);
        _keys = [.. Split(text).Select(Encoding.UTF8.GetBytes).Select(static secret => (Derive(secret, [], "id"u8)[..IdBytes], secret))];
    }

    /// <summary>The id of the key for new objects; zeros if there is none.</summary>
    public ReadOnlySpan<byte> CurrentId => _keys is [var first, ..] ? first.Id : new byte[IdBytes];

    /// <summary>Returns the reason why a text is no list of keys, without a full stop; null if it is one.</summary>
    public static string? FindProblem(string? text) =>
        text is null || (Split(text) is [_, ..] keys && keys.All(static key => key.Length >= LeastLength))
            ? null
            : $"an archive's key needs {LeastLength} random characters or more; `quorleans secret new` makes one";

    /// <summary>Derives the key of one object.</summary>
    /// <returns>Null if no secret has this id.</returns>
    public byte[]? Find(ReadOnlySpan<byte> id, ReadOnlySpan<byte> salt)
    {
        foreach ((byte[] own, byte[] secret) in _keys)
            if (id.SequenceEqual(own)) return Derive(secret, salt, "object"u8);
        return null;
    }

    private static string[] Split(string? text) =>
        (text ?? "").Split([',', ' ', '\t', '\r', '\n', '\uFEFF'], StringSplitOptions.RemoveEmptyEntries);

    private static byte[] Derive(byte[] secret, ReadOnlySpan<byte> salt, ReadOnlySpan<byte> purpose) =>
        HKDF.DeriveKey(HashAlgorithmName.SHA256, secret, KeyBytes, salt.ToArray(), [.. "quorleans archive "u8, .. purpose]);
}
