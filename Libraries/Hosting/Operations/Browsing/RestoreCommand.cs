using Quorleans.Archive;
using Quorleans.Providers.States;

namespace Quorleans.Hosting.Browsing;

/// <summary>Writes the CLI's command that restores a grain.</summary>
internal static class RestoreCommand
{
    /// <returns>Null if the type or the scope cannot be written safely.</returns>
    public static string? For(GrainNames names, StateScope scope, GrainId grain, long timeMs)
    {
        (string named, string keyType) = names.ForCommand(grain);
        if (ShellWord.TryQuote(named) is not { } name
            || ShellWord.TryQuote(scope.ServiceId) is not { } service
            || (scope.KeyPrefix.Length == 0 ? "" : ShellWord.TryQuote(scope.KeyPrefix)) is not { } prefix)
            return null;
        return $"quorleans archive restore --at {TimeRange.FormatExactly(timeMs)} --grain {name} --key-type {keyType}"
            + $" --service {service}{(prefix.Length == 0 ? "" : $" --key-prefix {prefix}")}";
    }
}
