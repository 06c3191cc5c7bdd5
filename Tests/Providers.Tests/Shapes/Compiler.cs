using System.Reflection;
using System.Runtime.Loader;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace Quorleans.Providers.Tests.Shapes;

/// <summary>Compiles builds of an application. All have the same assembly name.</summary>
internal static class Compiler
{
    public const string Name = "App";

    private const string Usings = """
        global using System; global using System.Collections.Generic; global using System.Collections.Immutable; global using System.Linq;
        global using System.Text.Json.Nodes; global using System.Threading.Tasks; global using Orleans; global using Orleans.Runtime;
        global using Quorleans.Providers;
        """;

    private static readonly Assembly Own = typeof(Compiler).Assembly;
    private static readonly string[] Libraries = [.. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
        .Where(static path => path != Own.Location && !path.Contains("CodeAnalysis", StringComparison.Ordinal))];

    private static readonly MetadataReference[] References = [.. Libraries.Select(static path => MetadataReference.CreateFromFile(path))];

    public static string Fixture(string name)
    {
        using StreamReader text = new(Own.GetManifestResourceStream(name)!);
        return text.ReadToEnd();
    }

    /// <summary>Loads a build. It lacks Orleans' generated code, or the silos of other tests would find its grains.</summary>
    public static Assembly Load(string source)
    {
        using MemoryStream image = new(Emit(Create(source, OutputKind.DynamicallyLinkedLibrary, CSharpParseOptions.Default)));
        return new AssemblyLoadContext(null).LoadFromStream(image);
    }

    /// <summary>Puts a complete program into a folder, and returns its path.</summary>
    public static string Publish(string source, string symbol, string folder)
    {
        CSharpParseOptions syntax = new(preprocessorSymbols: [symbol]);
        string orleans = Own.GetCustomAttributes<AssemblyMetadataAttribute>().Single(static one => one.Key == "Generator").Value!;
        IEnumerable<ISourceGenerator> generators = Assembly.LoadFrom(orleans).GetExportedTypes()
            .Where(static type => type.IsDefined(typeof(GeneratorAttribute))).Select(Activator.CreateInstance)
            .Select(static one => one as ISourceGenerator ?? ((IIncrementalGenerator)one!).AsSourceGenerator());
        _ = CSharpGeneratorDriver.Create(generators, parseOptions: syntax)
            .RunGeneratorsAndUpdateCompilation(Create(source, OutputKind.ConsoleApplication, syntax), out Compilation complete, out _);
        string program = Path.Combine(Directory.CreateDirectory(folder).FullName, Name + ".dll");
        foreach (string library in Libraries.Where(static path => path.StartsWith(AppContext.BaseDirectory, StringComparison.Ordinal)))
            File.Copy(library, Path.Combine(folder, Path.GetFileName(library)));
        File.Copy(Path.ChangeExtension(Own.Location, "runtimeconfig.json"), Path.ChangeExtension(program, "runtimeconfig.json"));
        string dependencies = File.ReadAllText(Path.ChangeExtension(Own.Location, "deps.json"));
        File.WriteAllText(
            Path.ChangeExtension(program, "deps.json"), dependencies.Replace(Own.GetName().Name!, Name, StringComparison.Ordinal));
        File.WriteAllBytes(program, Emit(complete));
        return program;
    }

    private static CSharpCompilation Create(string source, OutputKind kind, CSharpParseOptions syntax) => CSharpCompilation.Create(
        Name, [CSharpSyntaxTree.ParseText(Usings, syntax), CSharpSyntaxTree.ParseText(source, syntax)], References, new(kind));

    private static byte[] Emit(Compilation compilation)
    {
        using MemoryStream image = new();
        Diagnostic[] errors = [.. compilation.Emit(image).Diagnostics.Where(static one => one.Severity == DiagnosticSeverity.Error)];
        Assert.True(errors.Length == 0, string.Join<Diagnostic>('\n', errors.Take(10)));
        return image.ToArray();
    }
}
