using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Quorleans.MapReduce.Engine;

namespace Quorleans.MapReduce.Tasks;

/// <summary>The map outputs that are in this process's memory instead of files. Reduce tasks in the same process read them there. Thread-safe.</summary>
internal sealed class HeldOutputs
{
    private readonly ConcurrentDictionary<string, IReadOnlyList<Run>> _outputs = new(StringComparer.Ordinal);

    /// <summary>The outputs of this process.</summary>
    public static HeldOutputs Shared { get; } = new();

    /// <summary>Identifies the process. Trackers report it to the coordinator.</summary>
    public string Process { get; } = Guid.NewGuid().ToString("n");

    /// <summary>Keeps a map task's runs until its folder is removed.</summary>
    /// <param name="index">The path that the index of the runs would have.</param>
    /// <param name="runs">The runs.</param>
    public void Add(string index, IReadOnlyList<Run> runs) => _outputs[index] = runs;

    /// <summary>Finds a map task's runs.</summary>
    public bool TryFind(string index, [NotNullWhen(true)] out IReadOnlyList<Run>? runs) => _outputs.TryGetValue(index, out runs);

    /// <summary>Releases the outputs of all tasks whose files would be in a folder or below it.</summary>
    public void Remove(string folder)
    {
        string below = folder + Path.DirectorySeparatorChar;
        foreach (string index in _outputs.Keys)
        {
            if (!index.StartsWith(below, StringComparison.Ordinal) || !_outputs.TryRemove(index, out IReadOnlyList<Run>? runs)) continue;
            foreach (Run run in runs) run.Release();
        }
    }
}
