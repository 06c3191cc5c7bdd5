using System.ComponentModel;
using Quorleans.MapReduce.Tasks;

namespace Quorleans.Hosting;

/// <summary>The resources for MapReduce jobs that all nodes of a process share.</summary>
/// <param name="options">The options.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class MapReduceShare(MapReduceOptions options)
{
    /// <summary>How they take part.</summary>
    public MapReduceOptions Options { get; } = options;

    /// <summary>The shared slots. Three nodes on two processors should not run six attempts.</summary>
    public SlotPool Slots { get; } = new(options.Slots);
}
