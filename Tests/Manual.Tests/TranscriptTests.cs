using System.Text.RegularExpressions;
using Quorleans.Client;
using Quorleans.Client.Interactive;

namespace Quorleans.Manual.Tests;

/// <summary>
/// Runs the commands of each page in their order, against one cluster. A command must succeed and print the lines that the page shows
/// below it, where a number stands for any number and … for any text. <see cref="NotRun"/> lists the exceptions.
/// </summary>
[Slow]
public sealed partial class TranscriptTests
{
    public static TheoryData<string> Pages => Page.With("console");

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [MemberData(nameof(Pages))]
    public async Task Commands_DoWhatThePageShows(string page)
    {
        List<string> problems = await RunAsync(Page.Examples(page, "console"));
        Assert.True(problems.Count == 0, string.Join('\n', problems.Select(problem => $"{page}{problem}")));
    }

    [Fact]
    public async Task WrongCommands_AreReportedWithTheirLines()
    {
        const string transcript = """
            $ quorleans put a b
            $ quorleans get a
            c
            $ quorleans get missing
            $ quorleans recover --keep n1
            $ systemctl start quorleans
            """;
        List<string> problems = await RunAsync([new("console", 1, transcript)]);
        Assert.Equal(["(2)", "(4)", "(5)", "(6)"], problems.Select(static problem => problem[..3]));
    }

    [Fact]
    public void CommandsThatAreNotRun_NameTestsThatExist() =>
        Assert.DoesNotContain(NotRun.All, static kind => kind.Test is { } test && !Path.Exists(Path.Combine(Page.Root, test)));

    private static async Task<List<string>> RunAsync(IEnumerable<Example> examples)
    {
        Step[] steps = [.. examples.SelectMany(Steps)];
        await using Terminal terminal = new(Mentions("--nodes 5") ? 5 : Mentions("--may-stop") ? 3 : 1);
        if (steps.Any(static step => !NotRun.Has(step.Command))) await PrepareAsync(terminal, Mentions("cart"));
        Dictionary<string, string> known = [];
        List<string> problems = [];
        foreach (Step step in steps)
        {
            if (await RunAsync(terminal, step, known) is { } problem) problems.Add($"({step.Line}): {step.Command}: {problem}");
        }

        return problems;

        bool Mentions(string text) => steps.Any(step => step.Command.Contains(text, StringComparison.Ordinal));
    }

    // Makes the files and the grain that the examples take for granted.
    private static async Task PrepareAsync(Terminal terminal, bool hasCart)
    {
        Write("picture.png", "a picture");
        Write("notes.md", "one two\n");
        Write("docs/notes.txt", "one two\n");
        Write("logs/app/monday.gz", "");
        Write("sales.csv", "name,price\nTea,2\nCoffee,3\n");
        Directory.CreateDirectory("backup");
        if (!hasCart) return;
        Write("ann.jsonl", """
            {"service":"shop","type":"cart","key":"ann","name":"cart","state":{"Coffee":1,"ChangedAt":"2030-01-31"}}
            {"service":"shop","type":"cart","key":"ann","reminder":"care","startAt":"2030-01-31T07:59:00Z","period":"00:01:00"}
            """);
        await terminal.SucceedAsync("grains import ann.jsonl");
        await terminal.SucceedAsync("backup sunday.qbackup");

        static void Write(string path, string text)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
            File.WriteAllText(path, text);
        }
    }

    /// <summary>Runs a step. <paramref name="known"/> has the values that a user would copy from earlier output.</summary>
    /// <returns>The problem, or null.</returns>
    private static async Task<string?> RunAsync(Terminal terminal, Step step, Dictionary<string, string> known)
    {
        if (Printf().Match(step.Command) is { Success: true } printf)
        {
            await File.WriteAllTextAsync(printf.Groups[2].Value, Regex.Unescape(printf.Groups[1].Value), Cancel);
            return null;
        }

        Match cli = Cli().Match(step.Command);
        if (!cli.Success) return NotRun.Has(step.Command) ? null : $"no test runs this command; add it to {nameof(NotRun)}";
        if (!CommandLineSplitter.TrySplit(cli.Groups["words"].Value, out IReadOnlyList<string> shown, out string? error)) return error;
        string[] words =
        [
            .. shown.Select((word, i) => shown.ElementAtOrDefault(i - 1) switch
            {
                "--etag" => known.GetValueOrDefault("$etag", word),
                _ when word.StartsWith('/') => "." + word,
                _ => known.GetValueOrDefault(word, word),
            }),
        ];
        if (terminal.Parse(words).FirstOrDefault() is { } usage) return usage;
        if (NotRun.Has(step.Command)) return null;

        (int status, string output, string errors) = await ExecuteAsync(terminal, step, words);
        string text = output + errors;
        if (cli.Groups["variable"].Success) known["$" + cli.Groups["variable"].Value] = output.Trim();
        if (cli.Groups["file"].Success) await File.WriteAllTextAsync(cli.Groups["file"].Value, output, Cancel);
        if (ETag().Match(text) is { Success: true } etag) known["$etag"] = etag.Groups[1].Value;
        if (words.Contains("submit")) known["JOB"] = JobId().Match(text).Value;
        if (status != ExitCode.Ok && (status, step.Comment) != (ExitCode.NotMet, Page.TableCell)) return $"status {status}: {text}";
        string lines = string.Concat(step.Output.Select(static line =>
            $"(?s:.*)^{Number().Replace(Regex.Escape(line), "[0-9a-f]+").Replace("…", ".*", StringComparison.Ordinal)}$"));
        return Regex.IsMatch(text, lines, RegexOptions.Multiline) ? null : $"prints {text}";
    }

    private static async Task<(int, string, string)> ExecuteAsync(Terminal terminal, Step step, string[] words)
    {
        if (step.Comment.Contains("into a new cluster", StringComparison.Ordinal))
        {
            string[] withPaths = [.. words.Select(static word => File.Exists(word) ? Path.GetFullPath(word) : word)];
            await using Terminal other = new(nodes: 1);
            return await other.RunAsync(withPaths);
        }

        return await terminal.RunAsync(words);
    }

    private static List<Step> Steps(Example example)
    {
        List<Step> steps = [];
        foreach ((int index, string line) in example.Text.TrimEnd().Split('\n', StringSplitOptions.TrimEntries).Index())
        {
            Match prompt = Prompt().Match(line);
            if (prompt.Success) steps.Add(new(example.Line + index, prompt.Groups[1].Value, prompt.Groups[2].Value, []));
            else if (steps.Count > 0) steps[^1].Output.Add(line);
            else Assert.Fail($"The transcript in line {example.Line} does not begin with a prompt.");
        }

        return steps;
    }

    [GeneratedRegex(@"^[\w-]*[$>] (.*?)(?: +# (.*))?$")]
    private static partial Regex Prompt();

    [GeneratedRegex(
        @"^(?:(?<variable>\w+)=\$\(quorleans(?<words> .*)\)|(?:\w+=\S+ )*quorleans(?<words>(?: .*?)?)(?: < \S+)?(?: > (?<file>\S+))?)$")]
    private static partial Regex Cli();

    [GeneratedRegex(@"^printf '(.*)' > (\S+)$")]
    private static partial Regex Printf();

    [GeneratedRegex(@"ETag (\S+)")]
    private static partial Regex ETag();

    [GeneratedRegex("[0-9]{8}-[0-9]{6}-[0-9a-f]+")]
    private static partial Regex JobId();

    [GeneratedRegex(@"\b[0-9][0-9a-f]*")]
    private static partial Regex Number();

    private sealed record Step(int Line, string Command, string Comment, List<string> Output);
}
