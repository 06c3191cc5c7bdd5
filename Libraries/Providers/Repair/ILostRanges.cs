namespace Quorleans.Providers.Repair;

/// <summary>A range of one shard, without its upper bound.</summary>
internal sealed record LostRange(int Shard, byte[] From, byte[] To);

/// <summary>The ranges in which a group has lost keys.</summary>
internal interface ILostRanges
{
    IEnumerable<LostRange> Ranges { get; }

    /// <summary>Whether a key may have been lost.</summary>
    bool Covers(ReadOnlySpan<byte> key);

    /// <summary>Whether keys with a prefix may have been lost.</summary>
    bool Touches(ReadOnlySpan<byte> prefix);

    /// <summary>Records single keys as lost.</summary>
    Task AddKeysAsync(byte[][] keys, CancellationToken cancellationToken);
}
