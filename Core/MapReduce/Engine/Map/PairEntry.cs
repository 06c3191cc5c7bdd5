using System.Runtime.InteropServices;

namespace Quorleans.MapReduce.Engine;

/// <summary>A reference to a pair, which is sorted instead of the pair.</summary>
/// <param name="Prefix">Eight bytes of the key, from <see cref="KeyPrefix"/>.</param>
/// <param name="Place">The position of the pair, in the order of arrival.</param>
/// <param name="Partition">The partition.</param>
[StructLayout(LayoutKind.Sequential)]
internal record struct PairEntry(ulong Prefix, int Place, int Partition)
{
    /// <summary>Its size.</summary>
    public const int Bytes = 16;
}
