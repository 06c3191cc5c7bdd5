using System.ComponentModel;

namespace Quorleans.Raft;

/// <summary>A small deterministic random generator (Steele, Lea, Flood 2014): the same seed gives the same numbers on every machine.</summary>
/// <param name="seed">The seed.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public struct SplitMix64(ulong seed)
{
    // The shared type is internal: only Raft.Core offers a generator to applications.
    private Quorleans.SplitMix64 _numbers = new(seed);

    /// <summary>The next 64 bits.</summary>
    public ulong Next() => _numbers.Next();

    /// <summary>A number from 0 to <paramref name="exclusive"/> - 1.</summary>
    /// <param name="exclusive">The bound; positive.</param>
    public int Next(int exclusive) => _numbers.Next(exclusive);
}
