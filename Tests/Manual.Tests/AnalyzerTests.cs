using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Diagnostics;
using Quorleans.Analyzers;

namespace Quorleans.Manual.Tests;

/// <summary>Runs the package's analyzer. It must report exactly the lines that have a comment with the id of a rule.</summary>
[Slow]
public sealed partial class AnalyzerTests
{
    private const string Help = "docs/analyzer.md";
    private static readonly string Cases = File.ReadAllText(Path.Combine(Page.Root, "Tests/Manual.Tests/testdata/analyzer.txt"));

    [Fact]
    public async Task Mistakes_AreReported_AndSimilarCorrectCodeIsNot()
    {
        CSharpCompilation cases = CodeTests.Compile("analyzer.txt", new("csharp", 1, Cases));
        Assert.Empty(CodeTests.Problems(cases));
        await CheckAsync(cases);
    }

    [Fact]
    public async Task Manual_HasOnlyTheMistakesThatItMarks()
    {
        foreach (string page in Page.All)
            foreach (Example example in Page.Examples(page, "csharp").Where(one => page == Help || UsesStates().IsMatch(one.Text)))
                await CheckAsync(CodeTests.Compile(page, example), page == Help ? DiagnosticSeverity.Info : DiagnosticSeverity.Warning);
    }

    [Theory]
    [InlineData("Samples/Shop")]
    [InlineData("Packages/Templates/quorleans-app")]
    public Task Application_GetsNoReport(string folder) => CheckAsync(CodeTests.Compile(folder, new("csharp", 1, "")).AddSyntaxTrees(
        from file in Directory.GetFiles(Path.Combine(Page.Root, folder), "*.cs", SearchOption.AllDirectories)
        select CSharpSyntaxTree.ParseText(File.ReadAllText(file), path: file)));

    [Fact]
    public void EveryRule_IsNoError_AndHasAnExampleInTheManual() => Assert.All(new AtomicStateAnalyzer().SupportedDiagnostics, rule =>
    {
        Assert.True(rule.DefaultSeverity < DiagnosticSeverity.Error);
        Assert.Contains(Page.Examples(Help, "csharp"), example => example.Text.Contains($"// {rule.Id}", StringComparison.Ordinal));
    });

    // Editors analyze code while it is being typed. Roslyn reports an analyzer's exception as AD0001.
    [Fact]
    public async Task IncompleteCode_CrashesNoRule()
    {
        for (int seed = 0; seed < 10; seed++)
        {
            Random random = new(seed);
            string code = Word().Replace(Cases, word => random.Next(25) == 0 ? "" : word.Value);
            Assert.DoesNotContain(await AnalyzeAsync(CodeTests.Compile("a", new("csharp", 1, code))), static one => one.Id == "AD0001");
        }
    }

    private static async Task<Diagnostic[]> AnalyzeAsync(Compilation code) =>
        [.. await code.WithAnalyzers([new AtomicStateAnalyzer()]).GetAnalyzerDiagnosticsAsync()];

    private static async Task CheckAsync(Compilation code, DiagnosticSeverity least = DiagnosticSeverity.Info)
    {
        Diagnostic[] reports = [.. (await AnalyzeAsync(code)).Where(one => one.Severity >= least)];
        Assert.All(reports, static one => Assert.DoesNotContain("{0}", one.GetMessage(CultureInfo.InvariantCulture)));
        HashSet<string> wrong =
        [
            .. from tree in code.SyntaxTrees
            from Match mark in Mark().Matches(tree.ToString())
            select Show(mark.Groups[1].Value, tree.GetLocation(new(mark.Index, 0))),
        ];
        wrong.SymmetricExceptWith(reports.Select(static one => Show(one.Id, one.Location)));
        Assert.True(wrong.Count == 0, "Missing or unexpected:\n" + string.Join('\n', wrong));

        static string Show(string id, Location at) =>
            $"{id} in {at.GetMappedLineSpan().Path}({at.GetMappedLineSpan().StartLinePosition.Line + 1}): "
            + at.SourceTree?.GetText().Lines.GetLineFromPosition(at.SourceSpan.Start);
    }

    [GeneratedRegex(@"// (QRL\d+)")]
    private static partial Regex Mark();

    [GeneratedRegex("State|UpdateAsync|ReplaceAsync")]
    private static partial Regex UsesStates();

    [GeneratedRegex(@"\w+")]
    private static partial Regex Word();
}
