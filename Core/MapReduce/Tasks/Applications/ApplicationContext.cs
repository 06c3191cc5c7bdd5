using System.Reflection;
using System.Runtime.InteropServices;
using System.Runtime.Loader;

namespace Quorleans.MapReduce.Tasks;

/// <summary>
/// Loads a user's assembly and its dependencies from the assembly's folder, as its <c>.deps.json</c> says. Only .NET itself and the
/// interfaces of MapReduce are shared with this program: its own copies of other libraries have other versions.
/// </summary>
internal sealed class ApplicationContext(string path) : AssemblyLoadContext(Path.GetFileName(path))
{
    private const string Ours = "Quorleans.";
    private const string ResourcesSuffix = ".resources";
    private static readonly Lazy<HashSet<string>> Framework = new(FindFramework);
    private readonly AssemblyDependencyResolver _resolver = new(path);
    private readonly string _path = path;

    /// <inheritdoc/>
    protected override Assembly? Load(AssemblyName assemblyName)
    {
        string name = assemblyName.Name ?? "";
        if (name == typeof(IMapReduceApplication).Assembly.GetName().Name) return null;
        if (_resolver.ResolveAssemblyToPath(assemblyName) is { } file) return LoadFromAssemblyPath(file);

        // Null leaves it to this program. Texts in other languages may be missing anywhere.
        if (name.StartsWith(Ours, StringComparison.Ordinal) || name.EndsWith(ResourcesSuffix, StringComparison.Ordinal) || Framework.Value.Contains(name)) return null;
        throw new MissingAssemblyException(
            $"the assembly {name} {assemblyName.Version} does not lie beside {_path}: set <EnableDynamicLoading>true</EnableDynamicLoading> in its project, which copies packages to the output "
            + "(as CopyLocalLockFileAssemblies does), and build it again", name);
    }

    /// <inheritdoc/>
    protected override nint LoadUnmanagedDll(string unmanagedDllName) =>
        _resolver.ResolveUnmanagedDllToPath(unmanagedDllName) is { } file ? LoadUnmanagedDllFromPath(file) : base.LoadUnmanagedDll(unmanagedDllName);

    // A self-contained program has .NET in its own folder among other libraries, so they cannot be distinguished.
    private static HashSet<string> FindFramework()
    {
        string own = Path.TrimEndingDirectorySeparator(AppContext.BaseDirectory);
        bool bringsFramework = Path.TrimEndingDirectorySeparator(RuntimeEnvironment.GetRuntimeDirectory()) == own;
        string trusted = AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES") as string ?? "";
        return [.. trusted.Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries).Where(file => bringsFramework || Path.GetDirectoryName(file) != own).Select(static file => Path.GetFileNameWithoutExtension(file))];
    }
}
