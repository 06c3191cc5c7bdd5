using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.RegularExpressions;

namespace Quorleans.Client.Usage;

/// <summary>Finds mistyped options. The parser takes them for arguments, so <c>put k --flie=x</c> would overwrite the value.</summary>
internal static partial class StrayOptions
{
    /// <summary>Returns the error for the first such word, or null.</summary>
    /// <param name="parsed">The parser's result.</param>
    /// <param name="words">The command line.</param>
    /// <param name="quoted">The words that the user has quoted in the console, and so marked as data.</param>
    public static string? Find(ParseResult parsed, IReadOnlyList<string> words, IReadOnlyCollection<string> quoted)
    {
        Command command = parsed.CommandResult.Command;

        // The options after a mistyped command are not the mistake.
        if (command.Subcommands.Count > 0 && parsed.UnmatchedTokens is [not ['-', ..], ..]) return null;
        bool isOptionValue = false;
        foreach (string word in words.TakeWhile(static word => word != "--"))
        {
            bool isData = isOptionValue || quoted.Contains(word);
            if (!isData && Check(parsed, word) is { } problem) return problem;
            isOptionValue = command.FindOption(word)?.NeedsValue() == true;
        }

        return null;
    }

    private static string? Check(ParseResult parsed, string word)
    {
        // Most lines have only correct options and their values, and should not wait for the regular expression to load.
        if (word is not ['-' or '–' or '—', ..]) return null;
        bool isArgument = parsed.Tokens.Any(token => token.Type == TokenType.Argument && token.Value == word);
        if (!isArgument && !word.AsSpan().ContainsAny('=', ':')) return null;
        Match shape = OptionShape().Match(word);
        if (!shape.Success) return null;
        Command command = parsed.CommandResult.Command;
        string dashes = shape.Groups["dashes"].Value;
        string name = shape.Groups["name"].Value;
        Option? option = command.FindOption($"--{name}");
        if (!isArgument) return CheckSwitch(option, shape.Groups["value"].Value);

        // Values such as -x and -Infinity are common. With one dash, only the exact name of an option is a mistake.
        if (dashes != "--" && option is null) return null;
        string subject = command is RootCommand ? "there is" : $"{command.FullName()} has";
        return $"{subject} no option {Spelling.Show(dashes + name)}. {Advise(command, $"--{name}")}";
    }

    // The parser splits --json=yes into the switch and an argument.
    private static string? CheckSwitch(Option? option, string value) =>
        option is Option<bool> && value.Length > 0 && !bool.TryParse(value, out _) ? $"{option.Name} takes no value." : null;

    private static string Advise(Command command, string name)
    {
        string[] near = Spelling.Nearest(name, [.. command.AllOptions().Select(static option => option.Name)]);
        if (near.Length > 0) return Spelling.Suggest(near);
        return command.Arguments.Count > 0
            ? $"If it is a value, write -- before it {UsageErrors.SeeHelp(command)}"
            : $"Check its name {UsageErrors.SeeHelp(command)}";
    }

    // Word processors replace two dashes with a long one.
    [GeneratedRegex(@"^(?<dashes>--?|–|—)(?<name>\p{L}[\w-]*)(?:=(?<value>.*)|:(?<value>\S*))?\z", RegexOptions.Singleline)]
    private static partial Regex OptionShape();
}
