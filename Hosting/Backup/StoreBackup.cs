using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>Writes a capture of the store as a backup, for the CLI and for <see cref="BackupSchedule"/>.</summary>
internal static class StoreBackup
{
    /// <summary>Writes all shards. Only one block is in memory.</summary>
    /// <param name="shards">The capture's shards.</param>
    /// <param name="read">Reads one of them.</param>
    /// <param name="target">Receives the backup, and stays open.</param>
    /// <param name="progress">Called after each key; null for none.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public static async Task<BackupSummary> WriteAsync(
        IEnumerable<ShardReport> shards,
        Func<int, CancellationToken, IAsyncEnumerable<KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>>>> read,
        Stream target, Action<ContentDigest>? progress, CancellationToken cancellationToken)
    {
        using BackupWriter writer = new(target);
        foreach (ShardReport shard in shards)
        {
            await foreach ((ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) in read(shard.Shard, cancellationToken))
            {
                if (!BackupContent.Includes(key.Span)) continue;
                await writer.AddAsync(key, value, cancellationToken);
                progress?.Invoke(writer.Digest);
            }
        }

        return await writer.FinishAsync(cancellationToken);
    }
}
