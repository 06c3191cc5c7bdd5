using System.ComponentModel;
using System.Globalization;

namespace Quorleans.KeyValue;

/// <summary>A replica group. A group that left and joined again under the same number is another group with another incarnation.</summary>
/// <param name="Gid">The group's number, from 1 on; 0 means none.</param>
/// <param name="Incarnation">The index in the controller's log of the entry that created it; 1 for the cluster's first group.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct GroupRef(int Gid, long Incarnation)
{
    /// <summary>No group.</summary>
    public static GroupRef None => default;

    /// <summary>Whether this is <see cref="None"/>.</summary>
    public bool IsNone => Gid == 0;

    /// <inheritdoc/>
    public override string ToString() => IsNone ? "none" : string.Create(CultureInfo.InvariantCulture, $"g{Gid}#{Incarnation}");
}
