using System.Text;

namespace Quorleans.Hosting;

/// <summary>Writes the words of a command that people paste into a shell.</summary>
internal static class ShellWord
{
    // PowerShell takes typographic quotes for plain ones.
    private const string SingleQuotes = "'‘’‚‛", ActiveInDoubleQuotes = "\"“”„$`\\!";

    /// <summary>Writes a stored key, in Base64 unless all shells leave it alone.</summary>
    /// <returns>The word, and the value of <c>--key-type</c> for it.</returns>
    public static (string Word, string KeyType) OfKey(ReadOnlySpan<byte> key) =>
        Encoding.UTF8.GetString(key) is not ['-', ..] and var text && text.All(IsPlain)
            ? (text, GrainName.Text)
            : (Convert.ToBase64String(key), GrainName.Base64);

    /// <summary>Quotes a stored name, which a stranger may have chosen.</summary>
    /// <returns>Null if it could be an option, or has a character that ends or ignores quotes in sh, fish, PowerShell or cmd.</returns>
    public static string? TryQuote(string word) => word is [] or ['-' or '@', ..] ? null
        : word.All(IsPlain) ? word
        : word.All(static letter => IsPlain(letter) || char.IsLetterOrDigit(letter) || "`[], @".Contains(letter, StringComparison.Ordinal))
            ? $"'{word}'"
            : null;

    /// <summary>Quotes any word for bash and PowerShell. If no form suits both, it takes that of this system's usual shell.</summary>
    public static string Quote(string word)
    {
        if (!word.Any(SingleQuotes.Contains)) return TryQuote(word) ?? $"'{word}'";
        if (!word.Any(ActiveInDoubleQuotes.Contains)) return $"\"{word}\"";
        return OperatingSystem.IsWindows()
            ? $"'{SingleQuotes.Aggregate(word, static (text, one) => text.Replace($"{one}", $"{one}{one}", StringComparison.Ordinal))}'"
            : $"'{word.Replace("'", @"'\''", StringComparison.Ordinal)}'";
    }

    /// <summary>An option with a space before it; empty without a value.</summary>
    public static string Option(string name, string? value) => value is null ? "" : $" {name} {Quote(value)}";

    private static bool IsPlain(char letter) =>
        char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_' or '.' or '/' or '+' or '=' or ':';
}
