using System.Text;
using Quorleans.Archive;
using Quorleans.Providers.States;

namespace Quorleans.Hosting.Browsing;

/// <summary>Writes the CLI's command that restores a grain.</summary>
/// <remarks>
/// The visitor may paste it into any shell, and no quoting is safe in all of them. So a key with other characters than a few is written in
/// Base64. A type or a service is quoted only if it lacks the characters that end or ignore quotes in sh, fish, PowerShell or cmd.
/// </remarks>
internal static class RestoreCommand
{
    /// <returns>Null if the type or the scope cannot be written safely.</returns>
    public static string? For(StateScope scope, GrainId grain, long timeMs)
    {
        (string type, string key) = (Encoding.UTF8.GetString(grain.Type.AsSpan()), Encoding.UTF8.GetString(grain.Key.AsSpan()));
        bool isText = key.All(IsPlain);
        if (type.Contains('/', StringComparison.Ordinal)
            || Quote($"{type}/{(isText ? key : Convert.ToBase64String(grain.Key.AsSpan()))}") is not { } name
            || Quote(scope.ServiceId) is not { } service
            || (scope.KeyPrefix.Length == 0 ? "" : Quote(scope.KeyPrefix)) is not { } prefix)
            return null;
        return $"quorleans archive restore --at {TimeRange.FormatExactly(timeMs)} --grain {name} --key-type {(isText ? "text" : "base64")}"
            + $" --service {service}{(prefix.Length == 0 ? "" : $" --key-prefix {prefix}")}";
    }

    private static bool IsPlain(char letter) =>
        char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_' or '.' or '/' or '+' or '=' or ':';

    // The CLI would take a word for an option if it began with a dash, and for a file of arguments if it began with an at sign.
    private static string? Quote(string word) => word is [] or ['-' or '@', ..] ? null
        : word.All(IsPlain) ? word
        : word.All(static letter => IsPlain(letter) || char.IsLetterOrDigit(letter) || "`[], @".Contains(letter, StringComparison.Ordinal))
            ? $"'{word}'"
            : null;
}
