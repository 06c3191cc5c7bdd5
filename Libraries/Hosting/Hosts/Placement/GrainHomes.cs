using Quorleans.KeyValue;

namespace Quorleans.Hosting;

/// <summary>The rule of <c>UseQuorleansPlacement</c>, for one view of the leaders. Immutable.</summary>
internal sealed class GrainHomes
{
    public static readonly GrainHomes Unknown = new([]);
    private readonly (SiloAddress? Silo, TimeSpan Since)[] _shards;
    private readonly HashSet<SiloAddress> _leading;

    private GrainHomes((SiloAddress? Silo, TimeSpan Since)[] shards)
    {
        _shards = shards;
        _leading = [.. shards.Select(static shard => shard.Silo).OfType<SiloAddress>()];
    }

    /// <summary>Whether several silos lead. A single leader is the busiest silo anyway, so grains gain nothing beside it.</summary>
    public bool IsSpread => _leading.Count > 1;

    public TimeSpan SeenAt { get; private init; }

    private TimeSpan LeadingSince { get; set; }

    /// <summary>Makes the next view from the silo that leads each shard. A shard without a known leader keeps its last one.</summary>
    public GrainHomes With(IEnumerable<SiloAddress?> leaders, TimeSpan now)
    {
        GrainHomes next = new([.. leaders.Select(Continue)]) { SeenAt = now };
        next.LeadingSince = next._leading.SetEquals(_leading) ? LeadingSince : now;
        return next;

        (SiloAddress?, TimeSpan) Continue(SiloAddress? leader, int shard) =>
            shard < _shards.Length && (leader is null || leader.Equals(_shards[shard].Silo)) ? _shards[shard] : (leader, now);
    }

    /// <summary>The time since which a shard has had its leader, and the same silos have led.</summary>
    public TimeSpan SteadySince(ShardId shard) => TimeSpan.FromTicks(Math.Max(_shards[shard.Value].Since.Ticks, LeadingSince.Ticks));

    /// <summary>The silo for a grain; null if any will do.</summary>
    /// <param name="shard">The shard of its states.</param>
    /// <param name="hash">The hash of its id.</param>
    /// <param name="silos">The silos that have its class.</param>
    /// <param name="present">Its silo, if it is active.</param>
    public SiloAddress? HomeOf(ShardId shard, uint hash, SiloAddress[] silos, SiloAddress? present = null)
    {
        if (!IsSpread) return null;

        // Silos that lead nothing get their share. The hash picks the same grains for that on every silo, so none moves back and forth.
        SiloAddress[] others = Array.FindAll(silos, silo => !_leading.Contains(silo));
        int place = (int)(((ulong)hash * (uint)silos.Length) >> 32);
        if (place < others.Length) return present is not null && others.Contains(present) ? present : others[place];
        return _shards[shard.Value].Silo is { } leader && silos.Contains(leader) ? leader : null;
    }
}
