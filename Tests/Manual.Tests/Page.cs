using System.Text.RegularExpressions;

namespace Quorleans.Manual.Tests;

/// <summary>An example on a page.</summary>
/// <param name="Language">The word after the opening fence.</param>
/// <param name="Line">The number of its first line on the page.</param>
/// <param name="Text">Its content.</param>
internal sealed record Example(string Language, int Line, string Text);

/// <summary>Finds the pages that users read, and their examples.</summary>
internal static partial class Page
{
    /// <summary>The comment of a command from a table. Rows do not build on each other, so their keys may be missing.</summary>
    public const string TableCell = "in a table";

    public static string Root { get; } = FindRoot();

    public static IEnumerable<string> All =>
        from file in (string[])
        [
            .. Directory.GetFiles(Path.Combine(Root, "docs"), "*.md"),
            .. ((string[])["", "Core", "Libraries", "Packages"])
                .SelectMany(static parent => Directory.GetDirectories(Path.Combine(Root, parent))).Append(Root)
                .Select(static folder => Path.Combine(folder, "README.md")).Where(File.Exists),
        ]
        let page = Path.GetRelativePath(Root, file).Replace('\\', '/')
        where page is not ("docs/benchmarks.md" or "Benchmarks/README.md" or "Samples/README.md")
        select page;

    public static TheoryData<string> With(string language) => [.. All.Where(page => Examples(page, language).Any())];

    public static IEnumerable<Example> Examples(string page, string language) => Examples(page).Where(found => found.Language == language);

    /// <summary>The fenced blocks, and the cells of tables that show a command beside its C#.</summary>
    public static IEnumerable<Example> Examples(string page)
    {
        string text = File.ReadAllText(Path.Combine(Root, page)).ReplaceLineEndings("\n");
        List<Example> examples = [];
        foreach (Match block in Fence().Matches(text)) examples.Add(new(block.Groups[2].Value, LineOf(block) + 1, block.Groups[3].Value));
        foreach (Match row in Row().Matches(text))
        {
            string code = row.Groups[2].Value;
            examples.Add(new("console", LineOf(row), $"$ quorleans {row.Groups[1].Value} # {TableCell}"));
            examples.Add(new("csharp", LineOf(row), code + (code.StartsWith("await foreach", StringComparison.Ordinal) ? " { }" : ";")));
        }

        return examples.OrderBy(static example => example.Line);

        int LineOf(Match match) => text.AsSpan(0, match.Index).Count('\n') + 1;
    }

    private static string FindRoot()
    {
        string folder = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(folder, "Orleans.sln")))
            folder = Path.GetDirectoryName(folder) ?? throw new DirectoryNotFoundException("The tests do not run from a checkout.");
        return folder;
    }

    [GeneratedRegex(@"^( *)```(\w*)[^\n]*\n(.*?)^\1```$", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Fence();

    [GeneratedRegex(@"^\|[^|\n]*\| \[?`([^`\n]+)`[^|\n]*\| `(await [^`\n]+)` \|$", RegexOptions.Multiline)]
    private static partial Regex Row();
}
