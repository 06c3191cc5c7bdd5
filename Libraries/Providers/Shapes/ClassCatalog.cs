using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Metadata;
using Orleans.Serialization;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.Storage.Json;
using Quorleans.Providers.Storage.Json.Changes;

namespace Quorleans.Providers;

/// <summary>Checks in a unit test, without a cluster, that each change of a state's or an event's class is declared.</summary>
public static class ClassCatalog
{
    private const string AcceptVariable = "QUORLEANS_ACCEPT_CLASSES";

    /// <summary>Compares an application's classes with a text file that it keeps under version control.</summary>
    /// <remarks>
    /// It covers the states that grains declare, and all classes with <c>[GenerateSerializer]</c>. With the environment variable
    /// <c>QUORLEANS_ACCEPT_CLASSES=1</c> it creates the file, or writes harmless changes into it.
    /// </remarks>
    /// <param name="application">Its assembly. The Orleans projects that it references are covered, too.</param>
    /// <param name="file">The file. A relative path begins in the folder of the test's project.</param>
    /// <param name="caller">Leads to that project. The compiler sets it.</param>
    /// <exception cref="InvalidOperationException">The build differs from the file. The message says what to do.</exception>
    /// <exception cref="IOException">The file cannot be read or written.</exception>
    public static void Verify(Assembly application, string file = "classes.txt", [CallerFilePath] string caller = "")
    {
        ArgumentNullException.ThrowIfNull(application);
        ArgumentException.ThrowIfNullOrWhiteSpace(file);
        Type[] types = [.. PartsOf(application).Append(application).SelectMany(static assembly => assembly.GetTypes())];

        // The host only provides Orleans' serializers, and is never started.
        using IHost host = new HostBuilder().UseOrleans(silo => silo.UseLocalhostClustering().Services
            .AddSingleton<StateJsonSerializer>().AddSerializer(serializer => serializer.AddAssembly(application))).Build();
        string path = Path.GetFullPath(file, ProjectOf(caller) ?? ProjectOf(AppContext.BaseDirectory) ?? AppContext.BaseDirectory);
        string? text = File.Exists(path) ? File.ReadAllText(path) : null;
        bool accepts = Environment.GetEnvironmentVariable(AcceptVariable)?.ToUpperInvariant() is "1" or "TRUE";
        if (Compare(host.Services, types, path, text, accepts, Console.Error) is { } next) File.WriteAllText(path, next);
    }

    /// <summary>Compares a build with the text of its file, which is null if there is none.</summary>
    /// <returns>The accepted text; null if nothing has changed.</returns>
    internal static string? Compare(
        IServiceProvider services, Type[] types, string path, string? text, bool accepts, TextWriter? warnings = null)
    {
        StateContracts contracts = services.GetRequiredService<StateJsonSerializer>().Contracts;
        List<FileBlock> build = new BuildBlocks(contracts, services.GetRequiredService<GrainTypeResolver>()).Describe(types);
        if (build.Count == 0) throw Failure("The assembly has no states and no serializable classes. Pass that of the silo.");
        List<FileBlock> blocks = Parse(path, text ?? "");
        bool isOutdated = text is not null && !ClassFile.IsCurrent(text);
        if (isOutdated) FirstFormat.Complete(blocks, build);
        FileComparison comparison = new(blocks, build);
        string[] errors = [.. comparison.Errors is [] ? build.Select(FindMistake).OfType<string>() : comparison.Errors];
        if (errors.Length > 0) throw Failure([$"These differences from {path} endanger stored values:", .. Indented(errors)]);
        string[] fields = [.. build.SelectMany(DescribeFields)];
        foreach (string warning in fields) warnings?.WriteLine(warning);
        if (accepts) return isOutdated || comparison.Changes.Count > 0 ? ClassFile.Format(build) : null;
        if (isOutdated) warnings?.WriteLine($"{path} has an earlier format, which misses some changes. Run once with {AcceptVariable}=1.");
        if (comparison.Changes.Count == 0) return null;
        HashSet<Type> states = contracts.Shapes.Within(types.SelectMany(GrainClasses.DeclarationsOf).Select(static state => state.Class));
        IEnumerable<string> keys = comparison.Grown
            .Where(block => states.Contains(block.Type!) && contracts.PlanOf(block.Type!) is
                { Form: JsonForm.Members, ChangesByCopy: true, ItemKey: [], IsKeyedByPlace: false })
            .Select(static block => $"{block.Name} has neither [ItemKey] nor [KeyedByPlace], so a copy that an older build makes of it can "
                + "lose newer members.");
        throw Failure(
        [
            text is null ? $"{path} does not exist yet. It would have:" : $"These differences from {path} are harmless:",
            .. Indented(comparison.Changes), .. comparison.Notes.Concat(keys).Concat(fields).Select(static note => "Note: " + note),
            $"To accept them, run the test again with 'dotnet test -e {AcceptVariable}=1', and commit the file.",
        ]);

        // The mistakes for which a silo would refuse the class.
        string? FindMistake(FileBlock block)
        {
            try
            {
                return block.Type is { ContainsGenericParameters: false } type ? contracts.PlanOf(type).Conflict?.Text : null;
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                // The class of a message need not be fit for JSON.
                return (e as StateRefusedException)?.Message;
            }
        }
    }

    private static IEnumerable<string> DescribeFields(FileBlock block) =>
        block.Lines.Where(static line => line.Slot == "field").Select(line => ClassChange.UnstoredField(block.Type!, line.Name));

    private static List<FileBlock> Parse(string path, string text)
    {
        try
        {
            return ClassFile.Parse(text);
        }
        catch (FormatException e)
        {
            throw Failure($"Cannot read {path}. {e.Message}");
        }
    }

    private static InvalidOperationException Failure(params string[] lines) => new(string.Join(Environment.NewLine, lines));

    private static IEnumerable<string> Indented(IEnumerable<string> lines) => lines.Distinct().Select(static line => "  " + line);

    // Orleans' generator lists all referenced assemblies that have grains or serializers.
    private static IEnumerable<Assembly> PartsOf(Assembly application) => application.GetCustomAttributes<ApplicationPartAttribute>()
        .Select(static part => part.AssemblyName).Distinct()
        .Where(name => name != application.GetName().Name && name.Split('.')[0] != "Quorleans")
        .Select(Assembly.Load).Where(static assembly => !GrainClasses.IsOfOrleans(assembly));

    // A deterministic build gives the caller a path that does not exist.
    private static string? ProjectOf(string? path) => Path.GetDirectoryName(path) is not { Length: > 0 } folder ? null
        : Directory.Exists(folder) && Directory.EnumerateFiles(folder, "*.*proj").Any() ? folder
        : ProjectOf(folder);
}
