using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Quorleans.Hosting;

/// <summary>
/// Creates and checks the verifier of a password, a slow hash (PBKDF2):
/// <code>
/// verifier = 0x01  rounds(4, little endian)  salt(16)  hash(32)
/// </code>
/// </summary>
internal static class Password
{
    /// <summary>The minimum length of a chosen password.</summary>
    public const int Shortest = 8;

    private const byte Format = 1;
    private const int SaltBytes = 16, HashBytes = 32, Header = 1 + sizeof(int);

    /// <summary>The rounds of new verifiers.</summary>
    public const int Rounds = 600_000;

    /// <summary>Creates a random password of 130 bits.</summary>
    public static string Create() => RandomNumberGenerator.GetString("abcdefghijkmnopqrstuvwxyz23456789", 26);

    /// <summary>Creates a verifier. With the usual rounds, this takes 0.1 to 1 s of processor time.</summary>
    public static byte[] Hash(string password, int? rounds = null)
    {
        byte[] verifier = new byte[Header + SaltBytes + HashBytes];
        verifier[0] = Format;
        BinaryPrimitives.WriteInt32LittleEndian(verifier.AsSpan(1), rounds ?? Rounds);
        RandomNumberGenerator.Fill(verifier.AsSpan(Header, SaltBytes));
        Derive(password, verifier, verifier.AsSpan(Header + SaltBytes));
        return verifier;
    }

    /// <summary>Whether a verifier belongs to a password. Takes as long as <see cref="Hash"/>.</summary>
    public static bool Matches(string password, ReadOnlySpan<byte> verifier)
    {
        if (verifier.Length != Header + SaltBytes + HashBytes || verifier[0] != Format) return false;
        Span<byte> hash = stackalloc byte[HashBytes];
        Derive(password, verifier, hash);
        return CryptographicOperations.FixedTimeEquals(hash, verifier[(Header + SaltBytes)..]);
    }

    private static void Derive(string password, ReadOnlySpan<byte> verifier, Span<byte> hash) =>
        Rfc2898DeriveBytes.Pbkdf2(password, verifier.Slice(Header, SaltBytes), hash, BinaryPrimitives.ReadInt32LittleEndian(verifier[1..]), HashAlgorithmName.SHA256);
}
