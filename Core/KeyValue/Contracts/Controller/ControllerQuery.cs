using System.Collections.Immutable;
using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>A question to the shard controller.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record ControllerQuery
{
    private protected ControllerQuery()
    {
    }
}

/// <summary>Asks for a numbered configuration; answered by <see cref="ConfigurationAnswer"/>.</summary>
/// <param name="Number">The number; -1, or one that is too large, for the newest.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ConfigurationQuery(long Number) : ControllerQuery
{
    /// <summary>The newest configuration.</summary>
    public const long Newest = -1;
}

/// <summary>Asks for the map; answered by <see cref="MapAnswer"/>.</summary>
/// <param name="KnownRevision">The revision that the sender has, or -1. The answer has no map if there is no newer one.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MapQuery(long KnownRevision = -1) : ControllerQuery;

/// <summary>Asks for the effect of a command, without executing it; answered by <see cref="PlanAnswer"/>.</summary>
/// <param name="Command">A Join, Leave, Move or Rebalance.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record PlanQuery(ControllerCommand Command) : ControllerQuery;

/// <summary>An answer of the shard controller.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record ControllerAnswer
{
    private protected ControllerAnswer()
    {
    }
}

/// <summary>Answers <see cref="ConfigurationQuery"/>.</summary>
/// <param name="First">The number of the oldest configuration that is kept.</param>
/// <param name="Configuration">The configuration; null when it was compacted away (<see cref="ControllerStatus.Compacted"/>).</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ConfigurationAnswer(long First, ShardConfiguration? Configuration) : ControllerAnswer
{
    /// <summary>Ok or Compacted.</summary>
    public ControllerStatus Status => Configuration is null ? ControllerStatus.Compacted : ControllerStatus.Ok;
}

/// <summary>Answers <see cref="MapQuery"/>.</summary>
/// <param name="Revision">The map's revision.</param>
/// <param name="Map">The map; null if the sender already has it.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MapAnswer(long Revision, ShardMap? Map) : ControllerAnswer;

/// <summary>Answers <see cref="PlanQuery"/>.</summary>
/// <param name="Result">The result that the command would have.</param>
/// <param name="Changes">The shards whose targets it would change, by number.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record PlanAnswer(ControllerResult Result, ImmutableArray<PlannedChange> Changes) : ControllerAnswer;

/// <summary>A shard that would get another target.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="From">The gid of the current target; 0 for none.</param>
/// <param name="To">The gid of the new target.</param>
/// <param name="Owner">The gid of the current owner. If it equals <paramref name="To"/>, no data would move.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct PlannedChange(ShardId Shard, int From, int To, int Owner);
