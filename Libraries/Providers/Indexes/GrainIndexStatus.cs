namespace Quorleans.Providers;

/// <summary>The condition of an index.</summary>
public sealed class GrainIndexStatus
{
    internal GrainIndexStatus(string? reason, long builtStates, IReadOnlyList<IReadOnlyList<GrainId>> duplicates) =>
        (Reason, BuiltStates, Duplicates) = (reason, builtStates, duplicates);

    /// <summary>Whether the index answers queries.</summary>
    public bool IsReady => Reason is null;

    /// <summary>The reason why the index is not ready; null if it is.</summary>
    public string? Reason { get; }

    /// <summary>The number of states that the build has visited.</summary>
    public long BuiltStates { get; }

    /// <summary>
    /// Groups of grains that share a value of a unique index: at most 100 groups, with up to 100 grains each. Such states were written
    /// before the index was ready, or by a writer that does not declare it.
    /// </summary>
    public IReadOnlyList<IReadOnlyList<GrainId>> Duplicates { get; }

    /// <inheritdoc/>
    public override string ToString() => Reason ?? (Duplicates.Count == 0 ? "ready" : "ready, with duplicates");
}
