using System.Collections.Immutable;
using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// A numbered configuration (the labs' Config): the group to which each shard is assigned. The current owners are in the
/// <see cref="ShardMap"/>. Immutable.
/// </summary>
/// <param name="Number">0, 1, 2…; 0 has no groups.</param>
/// <param name="Shards">The gid for each shard; 0 for none.</param>
/// <param name="Groups">The groups, by ascending gid.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ShardConfiguration(long Number, ImmutableArray<int> Shards, ImmutableArray<ConfigurationGroup> Groups)
{
    /// <summary>Its size as <see cref="ControllerLimits.MaxHistoryCells"/> counts it.</summary>
    public int Cells
    {
        get
        {
            int cells = Shards.Length + 1;
            foreach (ConfigurationGroup group in Groups) cells += 1 + group.Nodes.Length;
            return cells;
        }
    }

    /// <summary>Finds a group.</summary>
    /// <param name="gid">The gid.</param>
    /// <returns>Null when it is not in the configuration.</returns>
    public ConfigurationGroup? Find(int gid)
    {
        foreach (ConfigurationGroup group in Groups)
        {
            if (group.Gid == gid) return group;
        }

        return null;
    }

    /// <inheritdoc/>
    public bool Equals(ShardConfiguration? other)
    {
        if (other is null || Number != other.Number || !Shards.AsSpan().SequenceEqual(other.Shards.AsSpan())) return false;
        if (Groups.Length != other.Groups.Length) return false;
        for (int i = 0; i < Groups.Length; i++)
        {
            (ConfigurationGroup mine, ConfigurationGroup its) = (Groups[i], other.Groups[i]);
            if (mine.Gid != its.Gid || mine.Incarnation != its.Incarnation || !mine.Nodes.AsSpan().SequenceEqual(its.Nodes.AsSpan())) return false;
        }

        return true;
    }

    /// <inheritdoc/>
    public override int GetHashCode() => Number.GetHashCode();
}

/// <summary>A group in a configuration.</summary>
/// <param name="Gid">Its number.</param>
/// <param name="Incarnation">The index of the controller's entry that created it.</param>
/// <param name="Nodes">The names of its nodes.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ConfigurationGroup(int Gid, long Incarnation, ImmutableArray<string> Nodes);
