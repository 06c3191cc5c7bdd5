using System.ComponentModel;
using System.Reflection;
using Quorleans.MapReduce.Applications;
using Quorleans.MapReduce.Engine;

namespace Quorleans.MapReduce.Tasks;

/// <summary>Loads the application of a job.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ApplicationLoader
{
    private const string Suffix = ".dll";

    /// <summary>Whether a name is that of an application that is built in.</summary>
    public static bool IsBuiltIn(string name) => BuiltInApplications.Names.Contains(name);

    /// <summary>Refuses an application outside of the folders from which this machine loads applications.</summary>
    /// <exception cref="MapReduceException">The application is not allowed.</exception>
    /// <exception cref="ApplicationLoadException">There is no such application.</exception>
    public static void Check(string name, AllowedPaths allowed)
    {
        ArgumentNullException.ThrowIfNull(allowed);
        if (name == ProgramApplication.Name) allowed.CheckPrograms();
        else if (!IsBuiltIn(name)) allowed.CheckAssembly(Parse(name).Assembly);
    }

    /// <summary>Splits the name of a user's application.</summary>
    /// <returns>The assembly's full path, and the type's name, which may be empty.</returns>
    /// <exception cref="ApplicationLoadException">The name is invalid.</exception>
    public static (string Assembly, string Type) Parse(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        int dll = name.LastIndexOf(Suffix, StringComparison.OrdinalIgnoreCase);
        string rest = dll < 0 ? "" : name[(dll + Suffix.Length)..];
        if (dll < 0 || (rest.Length > 0 && (rest[0] != ':' || rest.Length == 1)))
            throw ApplicationLoadException.Usage($"there is no application '{name}'; name one of {string.Join(", ", BuiltInApplications.Names)}, or PATH.dll, or PATH.dll:TYPE");
        return (Path.GetFullPath(name[..(dll + Suffix.Length)]), rest.TrimStart(':'));
    }

    /// <summary>Creates an application.</summary>
    /// <param name="name">The name of one that is built in, or <c>PATH.dll</c>, or <c>PATH.dll:Type</c>.</param>
    /// <exception cref="ApplicationLoadException">The application does not exist, or cannot be loaded.</exception>
    public static IMapReduceApplication Load(string name)
    {
        if (BuiltInApplications.Find(name) is { } builtIn) return builtIn;
        if (name == ProgramApplication.Name) return new ProgramApplication();
        (string path, string type) = Parse(name);
        if (!File.Exists(path)) throw ApplicationLoadException.Usage($"the assembly {path} does not exist");
        try
        {
            return Make(path, type);
        }
        catch (Exception e) when (e is BadImageFormatException or FileLoadException or FileNotFoundException or ReflectionTypeLoadException or TypeLoadException or MissingMethodException)
        {
            throw new ApplicationLoadException($"the assembly {path} cannot be loaded: {Describe.Exception(e)}", e);
        }
        catch (TargetInvocationException e)
        {
            throw new ApplicationLoadException($"the application in {path} cannot be created: {Describe.Exception(e)}", e);
        }
    }

    private static IMapReduceApplication Make(string path, string typeName)
    {
        Assembly assembly = new ApplicationContext(path).LoadFromAssemblyPath(path);
        CheckVersion(assembly, path);
        Type[] types = [.. assembly.GetExportedTypes().Where(static type => type is { IsClass: true, IsAbstract: false } && type.IsAssignableTo(typeof(IMapReduceApplication)))];
        if (types.Length == 0) throw ApplicationLoadException.Usage($"{path} has no public class that implements {nameof(IMapReduceApplication)}");
        Type[] named = typeName.Length == 0 ? types : [.. types.Where(type => type.FullName == typeName || type.Name == typeName)];
        if (named.Length == 1) return (IMapReduceApplication)Activator.CreateInstance(named[0])!;
        string there = string.Join(", ", types.Select(static type => type.FullName).Order(StringComparer.Ordinal));
        throw ApplicationLoadException.Usage(named.Length == 0
            ? $"{path} has no application '{typeName}'; it has {there}"
            : $"{path} has several applications; name one after a colon: {there}");
    }

    // The interfaces come from this program, whatever version the assembly was built against. Without this check, a difference would appear as a missing member
    // in the middle of a task.
    private static void CheckVersion(Assembly assembly, string path)
    {
        AssemblyName ours = typeof(IMapReduceApplication).Assembly.GetName();
        Version? theirs = Array.Find(assembly.GetReferencedAssemblies(), name => name.Name == ours.Name)?.Version;
        if (theirs is null || (theirs.Major == ours.Version!.Major && theirs.Minor <= ours.Version.Minor)) return;
        throw ApplicationLoadException.Usage($"{path} was built for version {theirs.ToString(2)} of {ours.Name}, and this program has {ours.Version.ToString(2)}: build it against that");
    }
}
