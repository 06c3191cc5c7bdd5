using System.ComponentModel;

namespace Quorleans.MapReduce.Jobs;

/// <summary>A task of a job.</summary>
/// <param name="Step">The job's step, from 0.</param>
/// <param name="Kind">The kind of task.</param>
/// <param name="Index">Its index among the tasks of its kind, from 0.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct TaskId(int Step, TaskKind Kind, int Index)
{
    /// <summary>Such as <c>map-3</c>, or <c>2.map-3</c> in the second job of a chain.</summary>
    public override string ToString() => $"{(Step == 0 ? "" : $"{Step + 1}.")}{Kind.ToString().ToLowerInvariant()}-{Index}";
}

/// <summary>The kind of a task.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum TaskKind
{
    /// <summary>Finds the inputs, cuts them into splits, samples them when outputs are to be in order. One for each step: it needs the application's code.</summary>
    Plan,

    /// <summary>Maps a split to sorted runs.</summary>
    Map,

    /// <summary>Reduces one partition of all runs to an output file.</summary>
    Reduce,
}
