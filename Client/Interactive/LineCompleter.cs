using System.CommandLine;
using System.CommandLine.Completions;
using Quorleans.Client.Usage;

namespace Quorleans.Client.Interactive;

/// <summary>Completes commands, options and their values. A value's name in the help, such as NODE, selects its source.</summary>
internal sealed class LineCompleter(ClientContext context, ClientApplication application)
{
    /// <summary>Completes the last word of the text before the cursor.</summary>
    public async Task<Completion> CompleteAsync(string text)
    {
        if (!CommandLineSplitter.TryRead(text, out List<Word> words, out _)) return Completion.None;
        int end = words.Count == 0 ? 0 : words[^1].End;
        bool isInComment = !text.AsSpan(end).IsWhiteSpace();
        if (isInComment) return Completion.None;
        Word current = words.Find(word => word.End == text.Length) ?? new Word("", text.Length, "");
        string[] before = [.. words.Where(word => word != current).Select(static word => word.Text)];
        Completion completion = await CompleteAsync(before, current.Text);
        return completion with { Start = current.Start };
    }

    private async Task<Completion> CompleteAsync(string[] before, string prefix)
    {
        ParseResult parsed = application.Parse(before is ["help" or "quorleans", .. var rest] ? rest : before);
        Command command = parsed.CommandResult.Command;
        IEnumerable<string> commands = command.Subcommands.Select(static one => one.Name);
        if (before is []) return Completion.Of([.. commands, "help", "exit"], prefix);
        if (before is ["help"]) return Completion.Of([.. commands, "quoting"], prefix);
        if (command.FindOption(before[^1]) is { } option && option.NeedsValue()) return await ValuesOfAsync(parsed, option, prefix);
        if (prefix.StartsWith('-')) return Completion.Of(command.AllOptions().Select(static one => one.Name), prefix);
        if (parsed.UnmatchedTokens.Count > 0) return Completion.None;
        if (command.Subcommands.Count > 0) return Completion.Of(commands, prefix);
        Argument? next = command.Arguments.FirstOrDefault(argument => parsed.GetResult(argument) is not { Tokens.Count: > 0 });
        return next is null
            ? Completion.Of(command.Options.Select(static one => one.Name), prefix)
            : await ValuesOfAsync(parsed, next.Name, prefix);
    }

    private async Task<Completion> ValuesOfAsync(ParseResult parsed, Option option, string prefix)
    {
        string[] choices = [.. option.GetCompletions(CompletionContext.Empty).Select(static item => item.Label)];
        if (choices.Length > 0) return Completion.Of(choices, prefix);
        return await ValuesOfAsync(parsed, option.Name == "--prefix" ? "KEY" : option.HelpName, prefix);
    }

    private async Task<Completion> ValuesOfAsync(ParseResult parsed, string? name, string prefix)
    {
        ClusterCompletions cluster = new(context, parsed, prefix);
        return name switch
        {
            // The KEY of a subcommand, such as `grains get`, is a grain's key.
            "KEY" when parsed.CommandResult.Command.Parent() is RootCommand => await cluster.KeysAsync(),
            "GROUP" or "GID" => await cluster.GroupsAsync(),
            "NODE" or "NODE|follower" or "OLD" or "NEW" => await cluster.NodesAsync(),
            "JOB" => await cluster.JobsAsync(),
            "FILE" or "DIR" or "FOLDER" or "GLOB" => Files(prefix),
            _ => Completion.None,
        };
    }

    private static Completion Files(string prefix)
    {
        string folder = prefix[..^Path.GetFileName(prefix).Length];
        try
        {
            IEnumerable<FileSystemInfo> entries = new DirectoryInfo($"{folder}.").EnumerateFileSystemInfos();
            return Completion.Of(entries.Select(entry => folder + entry.Name + (entry is DirectoryInfo ? "/" : "")), prefix);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return Completion.None;
        }
    }
}
