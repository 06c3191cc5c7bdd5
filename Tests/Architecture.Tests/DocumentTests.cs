using System.Text.RegularExpressions;
using Xunit;

namespace Quorleans.Architecture.Tests;

/// <summary>Documents name files and folders. Those must exist, also after a file was renamed.</summary>
public sealed partial class DocumentTests
{
    internal static readonly string Root = FindRoot();
    private static readonly string[] Documents =
    [
        .. Directory.EnumerateFiles(Root, "*.md"),
        .. Directory.EnumerateFiles(Path.Combine(Root, "docs"), "*.md", SearchOption.AllDirectories),
    ];

    [Fact]
    public void EveryLink_LeadsToAFile()
    {
        string[] broken =
        [
            .. from document in Documents
            from Match link in Link().Matches(File.ReadAllText(document))
            let target = link.Groups[1].Value
            where !target.Contains("://", StringComparison.Ordinal) && !Path.Exists(Path.Combine(Path.GetDirectoryName(document)!, target))
            select $"{Path.GetRelativePath(Root, document)}: {target}",
        ];
        Assert.Empty(broken);
    }

    [Fact]
    public void EverySourcePath_Exists()
    {
        string[] folders = [.. Directory.EnumerateDirectories(Root).Select(folder => Path.GetFileName(folder)!)];
        string[] missing =
        [
            .. from document in Documents
            from Match path in SourcePath().Matches(File.ReadAllText(document))
            let name = path.Groups[1].Value
            where folders.Contains(name.Split('/')[0]) && !Exists(name)
            select $"{Path.GetRelativePath(Root, document)}: {name}",
        ];
        Assert.Empty(missing);
    }

    [Fact]
    public void EveryLink_LeadsToAHeading()
    {
        string[] broken =
        [
            .. from document in Documents
            from Match link in SectionLink().Matches(File.ReadAllText(document))
            let page = link.Groups[1].Length == 0 ? document : Path.Combine(Path.GetDirectoryName(document)!, link.Groups[1].Value)
            where !File.ReadLines(page).Any(line => line.StartsWith('#') && Anchor(line) == link.Groups[2].Value)
            select $"{Path.GetRelativePath(Root, document)}: {link.Value}",
        ];
        Assert.True(broken.Length == 0, string.Join('\n', broken));
    }

    [Theory]
    [InlineData("docs", "README.md")]
    [InlineData("docs/internals", "README.md", "on-disk.md")]
    public void EveryPage_IsInTheIndex(string folder, params string[] indexes)
    {
        string docs = Path.Combine(Root, folder);
        string index = string.Concat(indexes.Select(page => File.ReadAllText(Path.Combine(docs, page))));
        Assert.DoesNotContain(Directory.EnumerateFiles(docs, "*.md").Select(Path.GetFileName),
            page => page != "README.md" && !index.Contains($"]({page}", StringComparison.Ordinal));
    }

    [Fact]
    public void Decisions_AreListedByTheirTitles()
    {
        const string head = "# Decisions\n\n<!-- DocumentTests generates this list, with QUORLEANS_REWRITE=1. -->\n\n";
        string folder = Path.Combine(Root, "docs", "internals", "decisions");
        string index = Path.Combine(folder, "README.md");
        string expected = head + string.Concat(
            from page in Directory.GetFiles(folder, "0*.md").Order(StringComparer.Ordinal)
            select $"* [{File.ReadLines(page).First()[2..]}]({Path.GetFileName(page)})\n");
        if (Environment.GetEnvironmentVariable("QUORLEANS_REWRITE") == "1") File.WriteAllText(index, expected);
        Assert.Equal(expected, File.ReadAllText(index));
    }

    [Fact]
    public void EveryMetric_IsListed()
    {
        string listed = File.ReadAllText(Path.Combine(Root, "docs", "monitoring.md"));
        string[] missing =
        [
            .. from folder in (string[])["Core", "Grains", "Libraries", "Silo"]
            from file in Directory.EnumerateFiles(Path.Combine(Root, folder), "*.cs", SearchOption.AllDirectories)
            from Match metric in Metric().Matches(File.ReadAllText(file))
            let name = metric.Groups[1].Value
            where !listed.Contains($"`{name}`", StringComparison.Ordinal)
            select $"{Path.GetRelativePath(Root, file)}: {name}",
        ];
        Assert.Empty(missing);
    }

    private static string Anchor(string heading) =>
        string.Concat(heading.TrimStart('#', ' ').Where(static c => char.IsLetterOrDigit(c) || c is ' ' or '-' or '_')
            .Select(static c => c == ' ' ? '-' : char.ToLowerInvariant(c)));

    // `Core/Raft/Core/RaftCore.Reads` stands for RaftCore.Reads.cs, and `Core/Raft/Storage/WriteAheadLog` for a class in a folder below.
    private static bool Exists(string name)
    {
        string path = Path.Combine(Root, name.TrimEnd('/'));
        return Path.Exists(path) || File.Exists(path + ".cs")
            || (Directory.Exists(Path.GetDirectoryName(path)) && Directory.EnumerateFiles(Path.GetDirectoryName(path)!, Path.GetFileName(path) + "*.cs", SearchOption.AllDirectories).Any());
    }

    private static string FindRoot()
    {
        string folder = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(folder, "Orleans.sln"))) folder = Path.GetDirectoryName(folder) ?? throw new DirectoryNotFoundException("The tests do not run from a checkout.");
        return folder;
    }

    [GeneratedRegex(@"\]\(([^)#\s]+)(?:#[^)]*)?\)")]
    private static partial Regex Link();

    [GeneratedRegex(@"\]\(([^):#\s]+\.md)?#([^)]+)\)")]
    private static partial Regex SectionLink();

    [GeneratedRegex("\"(quorleans\\.[a-z_]+\\.[a-z_]+)\"")]
    private static partial Regex Metric();

    [GeneratedRegex(@"`([A-Z][A-Za-z.]+/[A-Za-z0-9_./-]+)`")]
    private static partial Regex SourcePath();
}
