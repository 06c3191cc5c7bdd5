namespace Quorleans.KeyValue.Runs;

/// <summary>The beginnings of a run's first and last key. Empty ones exclude no key.</summary>
internal sealed record KeyBounds(byte[] First, byte[] Last)
{
    /// <summary>Keys are cut off here, because each manifest has the bounds of all runs.</summary>
    private const int MostBytes = 128;

    public static KeyBounds Unknown { get; } = new([], []);

    public static byte[] BeginningOf(ReadOnlySpan<byte> key) => key[..Math.Min(key.Length, MostBytes)].ToArray();

    public bool MayContain(ReadOnlySpan<byte> key) => key.SequenceCompareTo(First) >= 0 && !IsBelow(key);

    /// <summary>Whether the run may have a key from one key up to another, which is excluded. An empty end is above all keys.</summary>
    public bool MayOverlap(ReadOnlySpan<byte> from, ReadOnlySpan<byte> to) =>
        (to.IsEmpty || to.SequenceCompareTo(First) > 0) && !IsBelow(from);

    /// <summary>Whether all keys of the run are certainly below those of another run.</summary>
    public bool Precedes(KeyBounds other) =>
        Last.Length is > 0 and < MostBytes ? Last.AsSpan().SequenceCompareTo(other.First) < 0 : IsBelow(other.First);

    public bool Equals(KeyBounds? other) =>
        other is not null && First.AsSpan().SequenceEqual(other.First) && Last.AsSpan().SequenceEqual(other.Last);

    public override int GetHashCode() => (int)KeyFilter.HashOf(First);

    private bool IsBelow(ReadOnlySpan<byte> key) => key[..Math.Min(key.Length, Last.Length)].SequenceCompareTo(Last) > 0;
}
