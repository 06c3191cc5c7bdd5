using System.CommandLine;
using System.CommandLine.Completions;
using System.Globalization;
using System.Text.RegularExpressions;
using Quorleans.Client;
using Quorleans.Client.Commands;

namespace Quorleans.Manual.Tests;

/// <summary>Writes the CLI's command tree as Markdown.</summary>
internal static partial class CommandsPage
{
    public static IEnumerable<string> Write(ClientApplication cli) =>
    [
        "\n| task | commands |\n|---|---|",
        .. cli.Groups.Select(static group =>
            $"| {group.Title} | {string.Join(", ", group.Commands.Select(static one => $"[{one.Name}](#{one.Name})"))} |"),
        "\n## Options of all commands",
        .. Parameters(cli.Parse([]).RootCommandResult.Command),
        .. cli.Groups.SelectMany(static group => group.Commands.SelectMany(static one => Section(one, "")).Prepend($"\n## {group.Title}")),
    ];

    private static IEnumerable<string> Section(Command command, string parents)
    {
        if (command.Hidden) yield break;
        yield return $"\n{(parents.Length == 0 ? "###" : "####")} {parents}{command.Name}\n";
        yield return Escape($"{command.Description} {(command as ClientCommand)?.Details}".Trim());
        if (command is ClientCommand { Examples: var examples }) yield return $"\n```text\n{string.Join('\n', examples)}\n```";
        foreach (string line in Parameters(command)) yield return line;
        foreach (string line in command.Subcommands.SelectMany(one => Section(one, $"{parents}{command.Name} "))) yield return line;
    }

    private static string[] Parameters(Command command)
    {
        string[] rows =
        [
            .. command.Arguments.Where(static one => !one.Hidden)
                .Select(static one => Row(one, one.Name, one.HasDefaultValue ? one.GetDefaultValue() : null)),
            // The options with an action are the library's, whose texts depend on the machine's language.
            .. command.Options.Where(static one => one is { Hidden: false, Action: null })
                .Select(static one =>
                    Row(one, $"{string.Join(", ", one.Aliases.Prepend(one.Name))} {ValueOf(one)}".Trim(), DefaultOf(one))),
        ];
        return rows.Length == 0 ? [] : ["\n| argument or option | meaning | default |\n|---|---|---|", .. rows];
    }

    private static string ValueOf(Option option) => option.HelpName ?? (option.ValueType == typeof(bool) ? ""
        : string.Join('|', option.GetCompletions(CompletionContext.Empty).Select(static choice => choice.Label)));

    private static object? DefaultOf(Option option) => option switch
    {
        { Required: true } => "required",
        { HasDefaultValue: false } => null,
        { Name: "--slots" } => "the number of CPUs",
        _ => option.GetDefaultValue() is not false and var value ? value : null,
    };

    private static string Row(Symbol symbol, string name, object? value) =>
        $"| `{name.Replace("|", " or ", StringComparison.Ordinal)}` | {Escape(symbol.Description ?? "")} | "
        + $"{Escape(Convert.ToString(value, CultureInfo.InvariantCulture) ?? "")} |";

    private static string Escape(string text) =>
        CodeOrMarkup().Replace(text.ReplaceLineEndings(" "), static found => found.Length > 1 ? found.Value : "\\" + found.Value);

    [GeneratedRegex(@"`[^`|]+`|[\\|*<\[$@]")]
    private static partial Regex CodeOrMarkup();
}
