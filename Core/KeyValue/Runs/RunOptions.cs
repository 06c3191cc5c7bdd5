namespace Quorleans.KeyValue.Runs;

/// <summary>The hash of an item, as a shard's digest sums it. The head of a large value contains it.</summary>
internal delegate UInt128 ItemHash(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long version);

/// <summary>Sizes of a <see cref="RunStore"/>. A run can be read with other options than it was written with.</summary>
internal sealed record RunOptions
{
    /// <summary>The size at which a block is full: 32 to 8,192 bytes. A longer value gets a block of its own.</summary>
    public int BlockBytes { get; init; } = 4096;

    /// <summary>The bytes of one write, and of one read of a merge or a scrub. Scans read a quarter of it at a time.</summary>
    public int BufferBytes { get; init; } = 256 << 10;

    /// <summary>A writer syncs after this many bytes, so that the log's syncs never wait for a long flush.</summary>
    public long SyncBytes { get; init; } = 8 << 20;

    /// <summary>The initial <see cref="PageCache.Capacity"/> in bytes.</summary>
    public long CacheBytes { get; init; } = 64 << 20;

    /// <summary>The number of files that stay open for reading. Each writer and each read in progress may add one.</summary>
    public int MaxOpenFiles { get; init; } = 256;

    /// <exception cref="ArgumentOutOfRangeException">A size is outside its range.</exception>
    public void Validate()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(BlockBytes, 32);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(BlockBytes, 8192);
        ArgumentOutOfRangeException.ThrowIfLessThan(BufferBytes, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(SyncBytes, 1);
        ArgumentOutOfRangeException.ThrowIfNegative(CacheBytes);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxOpenFiles, 1);
    }
}
