using System.Globalization;
using System.Text.RegularExpressions;
using Xunit;

namespace Quorleans.Architecture.Tests;

/// <summary>An alert selects a logged condition by its event id.</summary>
public sealed partial class EventIdTests
{
    private const int LongestText = 115;
    private const string Rule = "|---:|---|---|\n", Undescribed = "*describe this event*";

    internal static readonly (string File, string Text)[] Sources =
    [
        .. from folder in (string[])["Client", "Core", "Grains", "Libraries", "Silo"]
        from path in Directory.EnumerateFiles(Path.Combine(DocumentTests.Root, folder), "*.cs", SearchOption.AllDirectories)
        let file = Path.GetRelativePath(DocumentTests.Root, path)
        where !file.Split(Path.DirectorySeparatorChar).Contains("obj")
        select (file, File.ReadAllText(path)),
    ];

    [Fact]
    public void EveryLoggedCondition_HasItsOwnId()
    {
        ILookup<string, string> filesById = Sources
            .SelectMany(static source => Message().Matches(source.Text).Select(match => (Id: match.Groups[1].Value, source.File)))
            .ToLookup(static message => message.Id, static message => message.File);
        Assert.NotEmpty(filesById);
        Assert.Empty(filesById[""]);
        Assert.Empty(filesById.Where(static id => id.Count() > 1).Select(static id => $"{id.Key}: {string.Join(", ", id)}").ToArray());
    }

    [Fact]
    public void NoCondition_IsLoggedWithoutAnId() =>
        Assert.Empty(Sources.Where(static source => DirectCall().IsMatch(source.Text)).Select(static source => source.File).ToArray());

    /// <summary>Generates the page's table. <c>QUORLEANS_REWRITE=1</c> writes it.</summary>
    [Fact]
    public void ThePage_ListsEveryId()
    {
        string path = Path.Combine(DocumentTests.Root, "docs", "internals", "event-ids.md");
        string page = File.ReadAllText(path).ReplaceLineEndings("\n");
        Match[] messages = [.. Sources.SelectMany(static source => Template().Matches(source.Text))];
        Assert.Equal(Sources.Sum(static source => Message().Count(source.Text)), messages.Length);
        IEnumerable<string> rows = messages.OrderBy(static one => int.Parse(one.Groups["id"].Value, CultureInfo.InvariantCulture))
            .Select(one => $"| {one.Groups["id"]} | {one.Groups["level"]} | {Describe(one, page)} |\n");
        string expected = page[..(page.IndexOf(Rule, StringComparison.Ordinal) + Rule.Length)] + string.Concat(rows);
        if (Environment.GetEnvironmentVariable("QUORLEANS_REWRITE") == "1") File.WriteAllText(path, page = expected);
        Assert.True(page == expected, $"{path} is out of date. Run this test with QUORLEANS_REWRITE=1.");
        Assert.DoesNotContain(Undescribed, page, StringComparison.Ordinal);
    }

    // A message that begins with a whole sentence as its argument keeps the description that the page has, in italics.
    private static string Describe(Match message, string page)
    {
        string text = string.Concat(message.Groups["text"].Captures.Select(static part => part.Value));
        if (Regex.IsMatch(text, @"^\{\w+\}($| [A-Z])"))
        {
            Match row = Regex.Match(page, $@"^\| {message.Groups["id"]} \| \w+ \| (\*.*\*) \|$", RegexOptions.Multiline);
            return row.Success ? row.Groups[1].Value : Undescribed;
        }

        string first = Regex.Replace(text, @"(?<=\.) .*", "");
        return first.Length <= LongestText ? first : first[..first.LastIndexOf(' ', LongestText - 2)] + " …";
    }

    [GeneratedRegex("""\[LoggerMessage\(\s*(?<id>\d+),\s*LogLevel\.(?<level>\w+),(?:\s*\+?\s*"(?<text>(?:[^"\\]|\\.)*)")+""")]
    private static partial Regex Template();

    [GeneratedRegex(@"\[LoggerMessage\b\(?\s*(?:EventId = )?(\d*)")]
    private static partial Regex Message();

    [GeneratedRegex(@"\.Log(Trace|Debug|Information|Warning|Error|Critical)\(|\.Log\(LogLevel\.")]
    private static partial Regex DirectCall();
}
