using System.Text;
using System.Text.RegularExpressions;

namespace Quorleans;

/// <summary>
/// Recognizes secrets that are plainly not random: paths, addresses, placeholders, phrases and patterns. No test can prove that a text is
/// random. These rules err on the other side, and accept random text in all usual encodings.
/// </summary>
internal static partial class SecretStrength
{
    /// <summary>32 bytes in Base64. Anybody who connects sees a certificate, and can try secrets against it offline.</summary>
    public const int ShortestText = 43;

    private const int FewestWords = 3, PercentInWords = 40, FewestUnpredictable = 18;

    /// <summary>Whether a secret is plainly not random.</summary>
    public static bool IsWeak(string secret)
    {
        MatchCollection words = Word().Matches(secret);
        bool isText = words.Count >= FewestWords
            && (Location().IsMatch(secret) || words.Sum(static word => word.Length) * 100 >= secret.Length * PercentInWords);
        // A label before enough other characters, as in "secret_…", does no harm.
        bool isPlaceholder = PlaceholderWord().Matches(secret) is [.., var last] && secret.Length - last.Index - last.Length < ShortestText;
        return isText || isPlaceholder || CountUnpredictable(secret) < FewestUnpredictable || (Decode(secret) is { } text && IsWeak(text));
    }

    // A character is predictable if it repeats or continues the previous one, or completes three characters that have occurred before.
    private static int CountUnpredictable(string secret) => Enumerable.Range(0, secret.Length).Count(i =>
        (i == 0 || secret[i] - secret[i - 1] is not (0 or 1))
        && (i < 2 || !secret.AsSpan(0, i).Contains(secret.AsSpan(i - 2, 3), StringComparison.Ordinal)));

    // Kubernetes' manifests want Base64, so some users encode a phrase.
    private static string? Decode(string secret)
    {
        byte[] bytes = new byte[secret.Length];
        return Convert.TryFromBase64String(secret, bytes, out int length)
            && bytes.AsSpan(0, length).TrimEnd("\r\n"u8) is { Length: > 0 } text && !text.ContainsAnyExceptInRange((byte)' ', (byte)'~')
            ? Encoding.ASCII.GetString(text)
            : null;
    }

    [GeneratedRegex("(?<![A-Za-z0-9])(?:[A-Za-z][a-z]{2,15}|[A-Z]{3,16})(?![A-Za-z0-9])")]
    private static partial Regex Word();

    [GeneratedRegex(@"^(?:[~.]{0,2}[/\\]|[A-Za-z]+:[/\\])")]
    private static partial Regex Location();

    [GeneratedRegex("secret|password|quorleans|example|replace|change|placeholder", RegexOptions.IgnoreCase, "")]
    private static partial Regex PlaceholderWord();
}
