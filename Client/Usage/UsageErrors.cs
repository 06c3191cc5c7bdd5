using System.CommandLine;
using System.CommandLine.Parsing;

namespace Quorleans.Client.Usage;

/// <summary>Explains why the parser has refused a command line.</summary>
internal static class UsageErrors
{
    // Each row has words of the same meaning, from this CLI and from those of other stores.
    private static readonly string[][] Synonyms =
    [
        ["put", "set", "write", "insert", "update"], ["get", "read", "cat", "show"], ["del", "delete", "remove", "rm"],
        ["scan", "list", "ls", "keys"], ["status", "info", "leader"], ["doctor", "health", "ping"], ["locate", "where", "keyslot"],
        ["mr", "mapreduce", "job", "jobs"], ["stop", "kill", "cancel"], ["sql", "select"],
    ];

    /// <summary>Returns the error message, or null if the parser has accepted the line.</summary>
    public static string? Find(ParseResult parsed)
    {
        if (parsed.Errors.Count == 0) return null;
        Command command = parsed.CommandResult.Command;
        if (parsed.UnmatchedTokens is not [var extra, ..]) return ExplainFirstError(parsed);
        if (command.Subcommands.Count > 0) return UnknownCommand(command, extra);
        string problem = $"{command.FullName()} does not expect {Spelling.Show(extra)}";
        bool hasValue = parsed.Tokens.Count(static token => token.Type == TokenType.Argument)
            > parsed.UnmatchedTokens.Count;
        return hasValue ? $"{problem}. Put a value with blanks in quotes." : $"{problem} {SeeHelp(command)}";
    }

    /// <summary>The pointer to a command's help, in parentheses.</summary>
    public static string SeeHelp(Command command) => command is RootCommand ? "(see: --help)" : $"(see: {command.FullName()} --help)";

    // A switch takes a following true or false as its own value, so `put --json true k` lacks an argument. The line is not
    // reinterpreted, because the user may equally have forgotten the value of k.
    private static string ExplainFirstError(ParseResult parsed)
    {
        Command command = parsed.CommandResult.Command;
        string problem = parsed.Errors[0].Message.TrimEnd('.');
        bool lacksArgument = command.Arguments.Any(argument => parsed.GetResult(argument) is not { Tokens.Count: > 0 });
        OptionResult? taker = command.AllOptions().OfType<Option<bool>>()
            .Select(option => parsed.GetResult(option))
            .FirstOrDefault(static result => result is { Tokens.Count: > 0 });
        if (!lacksArgument || taker is null) return $"{problem} {SeeHelp(command)}";
        string name = taker.Option.Name;
        return $"{problem}. {name} has taken '{taker.Tokens[0].Value}' as its value; if that word is an argument, write {name} last.";
    }

    private static string UnknownCommand(Command parent, string word)
    {
        string path = $"{parent.FullName()} ".TrimStart();
        string problem = $"there is no command {Spelling.Show(path + word)}";
        string[] meant = Meanings(parent, word);
        return meant.Length == 0 ? $"{problem} {SeeHelp(parent)}" : $"{problem}. {Spelling.Suggest(meant.Select(name => path + name))}";
    }

    private static string[] Meanings(Command parent, string word)
    {
        if (parent.FindOption($"--{word}") is { } option) return [option.Name];

        // Synonyms come before typos: `set` is one letter from `get`, but means `put`.
        string[] names = [.. parent.Subcommands.Select(static command => command.Name)];
        string[] row = Array.Find(Synonyms, words => words.Contains(word, StringComparer.OrdinalIgnoreCase)) ?? [];
        if (Array.Find(row, name => names.Contains(name)) is { } synonym) return [synonym];
        string[] nested =
        [
            .. from command in parent.Subcommands
               where command.Subcommands.Any(inner => inner.Name == word)
               select $"{command.Name} {word}",
        ];
        return nested.Length > 0 ? nested : Spelling.Nearest(word, names);
    }
}
