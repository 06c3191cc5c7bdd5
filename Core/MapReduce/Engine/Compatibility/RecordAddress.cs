using System.ComponentModel;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.MapReduce.Engine;

/// <summary>The earlier name of <see cref="RecordPlace"/>. Each converts to the other.</summary>
/// <param name="Path">The input file.</param>
/// <param name="Position">The offset in bytes at which the record begins.</param>
[Obsolete($"Use {nameof(RecordPlace)}."), EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct RecordAddress(string Path, long Position)
{
    /// <summary>Converts from the current type.</summary>
    public static implicit operator RecordAddress(RecordPlace place) => new(place.Path, place.Position);

    /// <summary>Converts to the current type.</summary>
    public static implicit operator RecordPlace(RecordAddress address) => new(address.Path, address.Position);
}
