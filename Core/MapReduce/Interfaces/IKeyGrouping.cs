namespace Quorleans.MapReduce;

/// <summary>
/// Groups keys, so that the order of keys also orders a group's values (a secondary sort). A group's name is the beginning of
/// its keys' bytes; what follows it only sorts. Called by many threads.
/// </summary>
public interface IKeyGrouping
{
    /// <summary>The number of a key's first bytes that identify its group. Keys of one group must be adjacent in the order of keys.</summary>
    int NameBytes(ReadOnlySpan<byte> key);
}

/// <summary>The built-in groupings.</summary>
public static class KeyGroupings
{
    /// <summary>Names of a fixed size.</summary>
    /// <param name="bytes">The size; a shorter key is its own group.</param>
    /// <exception cref="ArgumentOutOfRangeException">The size is negative.</exception>
    public static IKeyGrouping FirstBytes(int bytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        return new Fixed(bytes);
    }

    /// <summary>Names that end before the first byte of a value, such as a TAB; a key without it is its own group.</summary>
    public static IKeyGrouping Before(byte delimiter) => new Delimited(delimiter);

    /// <summary>The first part of keys that are tuples of two, or that <see cref="Codecs.Pair"/> writes.</summary>
    public static IKeyGrouping FirstOfPair { get; } = new Pairs();

    private sealed class Fixed(int bytes) : IKeyGrouping
    {
        public int NameBytes(ReadOnlySpan<byte> key) => Math.Min(bytes, key.Length);
    }

    private sealed class Delimited(byte delimiter) : IKeyGrouping
    {
        public int NameBytes(ReadOnlySpan<byte> key)
        {
            int end = key.IndexOf(delimiter);
            return end < 0 ? key.Length : end;
        }
    }

    private sealed class Pairs : IKeyGrouping
    {
        public int NameBytes(ReadOnlySpan<byte> key) => PairCodec.EndOfFirst(key);
    }
}
