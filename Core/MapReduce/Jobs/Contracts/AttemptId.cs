using System.ComponentModel;

namespace Quorleans.MapReduce.Jobs;

/// <summary>
/// An attempt of a task. The store does not record assignments, so a coordinator that takes over does not know which numbers were used. Its new generation
/// makes its own numbers unique.
/// </summary>
/// <param name="Generation">The generation of the job's coordinator that ordered it, from 1.</param>
/// <param name="Number">Counts the attempts of the task in that generation, from 1.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct AttemptId(int Generation, int Number)
{
    /// <summary>Such as <c>g1a2</c>; part of the names of all files that the attempt writes.</summary>
    public override string ToString() => $"g{Generation}a{Number}";
}
