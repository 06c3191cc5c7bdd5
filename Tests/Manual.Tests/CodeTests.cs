using System.Globalization;
using System.Reflection;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.Manual.Tests;

/// <summary>Compiles each C# example of the manual as an application would, with nullable analysis and without warnings.</summary>
[Slow]
public sealed class CodeTests
{
    private static readonly MetadataReference[] References =
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(static path => Path.GetFileName(path) is not ("Quorleans.Manual.Tests.dll" or "Quorleans.Client.dll"))
            .Select(static path => MetadataReference.CreateFromFile(path)),
    ];

    public static TheoryData<string> Pages => Page.With("csharp");

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [MemberData(nameof(Pages))]
    public void Examples_Compile(string page)
    {
        string[] problems = [.. Page.Examples(page, "csharp").SelectMany(example => Problems(Compile(page, example)))];
        Assert.True(problems.Length == 0, string.Join('\n', problems));
    }

    [Theory]
    [InlineData("await clerk.StoreAsync(\"a\", \"b\");", "CS1061")]
    [InlineData("string text = await clerk.GetStringAsync(\"a\");", "CS8600")]
    [InlineData("var builder = Host.CreateApplicationBuilder(args);", "CS0103")]
    public void WrongExample_IsReportedWithItsLine(string code, string error) =>
        Assert.Contains(Problems(Compile("docs/a.md", new("csharp", 7, code))), problem =>
            problem.StartsWith("docs/a.md(7,", StringComparison.Ordinal) && problem.Contains(error, StringComparison.Ordinal));

    [Fact]
    public void EveryBlock_HasAKnownLanguage() =>
        Assert.Empty(from page in Page.All
                     from example in Page.Examples(page)
                     where example.Language is not ("csharp" or "console" or "json" or "mermaid" or "sql" or "text" or "xml" or "yaml")
                     where (page, example.Language) != ("docs/mapreduce.md", "python") // Tests/Packages/guides.sh runs these
                     select $"{page}({example.Line}): '{example.Language}'");

    [Fact]
    public async Task Recipes_Run()
    {
        const string page = "docs/recipes.md";
        using TestDirectory folder = TestDirectory.OnDisk();
        await using EmbeddedCluster cluster = new(new() { DataDirectory = folder.Path, Nodes = 1, SiloPort = 0, GatewayPort = 0 });
        await cluster.StartAsync(Cancel);
        IClerk clerk = cluster.GetServices("n1")!.GetRequiredService<IClerk>();
        foreach (Example example in Page.Examples(page, "csharp"))
        {
            using MemoryStream image = new();
            Assert.True(Compile(page, example).Emit(image, cancellationToken: Cancel).Success);
            Assembly program = Assembly.Load(image.ToArray());
            program.GetType("Given")!.GetField("clerk")!.SetValue(null, clerk);
            await Task.Run(() => program.EntryPoint!.Invoke(null, [Array.Empty<string>()]), Cancel).WaitAsync(Eventually.Timeout, Cancel);
        }

        Assert.Equal("7", await clerk.GetStringAsync("{reports}latest", Cancel));
    }

    [Theory]
    [InlineData("README.md")]
    [InlineData("Packages/Testing/README.md")]
    public async Task FailoverExample_Runs(string page)
    {
        using MemoryStream image = new();
        Assert.True(Compile(page, Page.Examples(page, "csharp").First()).Emit(image, cancellationToken: Cancel).Success);
        MethodInfo main = Assembly.Load(image.ToArray()).EntryPoint!;
        await Task.Run(() => main.Invoke(null, [Array.Empty<string>()]), Cancel).WaitAsync(Eventually.Timeout, Cancel);
    }

    internal static IEnumerable<string> Problems(CSharpCompilation compilation) =>
        from problem in compilation.GetDiagnostics(Cancel)
        // The two warnings are about versions of referenced assemblies. The SDK suppresses them, too.
        where problem.Severity >= DiagnosticSeverity.Warning && problem.Id is not ("CS1701" or "CS1702")
        select CSharpDiagnosticFormatter.Instance.Format(problem, CultureInfo.InvariantCulture);

    internal static CSharpCompilation Compile(string page, Example example)
    {
        string prelude = Has("WebApplication.CreateBuilder") ? Preludes.ConsoleProject + Preludes.WebProject
            : Has("Host.CreateApplicationBuilder") || page == "Packages/Raft/README.md" ? Preludes.ConsoleProject
            : Preludes.OfFragment(page);
        if (Has("AddDotnetProject"))
            prelude = prelude.Replace("WebApplicationBuilder", "IDistributedApplicationBuilder", StringComparison.Ordinal);
        if (example.Text.StartsWith("[Id(", StringComparison.Ordinal))
            example = example with { Text = $"class State {{ {example.Text} }}" };
        SyntaxTree code = CSharpSyntaxTree.ParseText($"#line {example.Line} \"{page}\"\n{example.Text}", cancellationToken: Cancel);
        bool hasStatements = code.GetRoot(Cancel).ChildNodes().OfType<GlobalStatementSyntax>().Any();
        CSharpCompilationOptions options = new(
            hasStatements ? OutputKind.ConsoleApplication : OutputKind.DynamicallyLinkedLibrary,
            nullableContextOptions: NullableContextOptions.Enable, concurrentBuild: false);
        return CSharpCompilation.Create(
            $"Example{example.Line}", [code, CSharpSyntaxTree.ParseText(prelude, cancellationToken: Cancel)], References, options);

        bool Has(string text) => example.Text.Contains(text, StringComparison.Ordinal);
    }
}
