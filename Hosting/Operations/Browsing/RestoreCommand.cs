using System.Text;
using Quorleans.Archive;
using Quorleans.Providers.States;

namespace Quorleans.Hosting.Browsing;

/// <summary>Writes the CLI's command that restores a grain.</summary>
internal static class RestoreCommand
{
    /// <returns>Null if the type or the scope cannot be written safely.</returns>
    public static string? For(StateScope scope, GrainId grain, long timeMs)
    {
        string type = Encoding.UTF8.GetString(grain.Type.AsSpan());
        (string key, string keyType) = ShellWord.OfKey(grain.Key.AsSpan());
        if (type.Contains('/', StringComparison.Ordinal)
            || ShellWord.TryQuote($"{type}/{key}") is not { } name
            || ShellWord.TryQuote(scope.ServiceId) is not { } service
            || (scope.KeyPrefix.Length == 0 ? "" : ShellWord.TryQuote(scope.KeyPrefix)) is not { } prefix)
            return null;
        return $"quorleans archive restore --at {TimeRange.FormatExactly(timeMs)} --grain {name} --key-type {keyType}"
            + $" --service {service}{(prefix.Length == 0 ? "" : $" --key-prefix {prefix}")}";
    }
}
