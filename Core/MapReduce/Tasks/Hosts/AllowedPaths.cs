using System.ComponentModel;
using Quorleans.MapReduce.Engine;

namespace Quorleans.MapReduce.Tasks;

/// <summary>The folders that jobs may use. An empty list allows every folder that the silo's user may use. Links are resolved before the check.</summary>
/// <param name="Inputs">Folders to read from.</param>
/// <param name="Outputs">Folders to write to.</param>
/// <param name="Assemblies">Folders that hold users' assemblies.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record AllowedPaths(IReadOnlyList<string> Inputs, IReadOnlyList<string> Outputs, IReadOnlyList<string> Assemblies)
{
    /// <summary>Allows every folder that the silo's user may use.</summary>
    public static AllowedPaths Everything { get; } = new([], [], []);

    /// <summary>Refuses an input outside of the allowed folders.</summary>
    /// <exception cref="MapReduceException">The input is not allowed.</exception>
    public void CheckInput(string path) => Check(Inputs, path, JobFailure.Input, "the input", "reads from");

    /// <summary>Refuses an output outside of the allowed folders.</summary>
    /// <exception cref="MapReduceException">The output is not allowed.</exception>
    public void CheckOutput(string path) => Check(Outputs, path, JobFailure.Output, "the output", "writes to");

    /// <summary>Refuses an assembly outside of the allowed folders.</summary>
    /// <exception cref="MapReduceException">The assembly is not allowed.</exception>
    public void CheckAssembly(string path) => Check(Assemblies, path, JobFailure.UserCode, "the assembly", "loads applications from");

    /// <summary>Refuses programs where only some folders' assemblies are allowed: a command may run anything.</summary>
    /// <exception cref="MapReduceException">They are not allowed.</exception>
    public void CheckPrograms()
    {
        if (Assemblies.Count > 0) throw new MapReduceException(JobFailure.UserCode, $"programs as mappers and reducers are not allowed: this cluster loads applications from {string.Join(", ", Assemblies)} only");
    }

    private static void Check(IReadOnlyList<string> roots, string path, JobFailure failure, string what, string does)
    {
        if (roots.Count == 0) return;
        string real = RealPath.Of(path);
        foreach (string root in roots)
            if (RealPath.IsIn(real, RealPath.Of(root))) return;

        throw new MapReduceException(failure, $"{what} {path} is not allowed: this cluster {does} {string.Join(", ", roots)} only");
    }
}
