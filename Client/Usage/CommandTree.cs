using System.CommandLine;

namespace Quorleans.Client.Usage;

/// <summary>Looks up commands and their options.</summary>
internal static class CommandTree
{
    /// <summary>The words that name a command, such as <c>node stop</c>; empty for the root.</summary>
    public static string FullName(this Command command) =>
        command.Parent() is { } parent ? $"{parent.FullName()} {command.Name}".TrimStart() : "";

    /// <summary>The command above this one; null for the root.</summary>
    public static Command? Parent(this Command command) => command.Parents.OfType<Command>().FirstOrDefault();

    /// <summary>The command's own options, and then the inherited ones.</summary>
    public static IEnumerable<Option> AllOptions(this Command command)
    {
        IEnumerable<Option> above = command.Parent()?.AllOptions() ?? [];
        return command.Options.Concat(above.Where(static option => option.Recursive)).DistinctBy(static option => option.Name);
    }

    /// <summary>The option of that name, or null.</summary>
    public static Option? FindOption(this Command command, string name) =>
        command.AllOptions().FirstOrDefault(option => option.Name == name);

    /// <summary>Whether the word after the option is always its value.</summary>
    public static bool NeedsValue(this Option option) => option.ValueType != typeof(bool) && option.Arity.MaximumNumberOfValues > 0;
}
