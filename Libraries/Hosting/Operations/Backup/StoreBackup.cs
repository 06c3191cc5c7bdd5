using Quorleans.Clerk;
using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>Writes a capture of the store as a backup, for the CLI and for <see cref="BackupSchedule"/>.</summary>
internal static class StoreBackup
{
    private const int MostAttempts = 5;

    /// <summary>Begins a backup again while it meets damage that another replica can make up for.</summary>
    /// <param name="file">The new file that the backup goes to; null for any other target, which gets one attempt.</param>
    /// <param name="save">Captures the store, and writes it to the target.</param>
    public static async Task<BackupSummary> RepeatAsync(Stream? file, Func<Task<BackupSummary>> save)
    {
        for (int attempts = 1; ; attempts++)
        {
            try
            {
                return await save();
            }
            catch (Exception e) when (file is { CanSeek: true } && attempts < MostAttempts
                && e.GetBaseException() is CaptureDamagedException { IsLost: false })
            {
                file.SetLength(0);
            }
        }
    }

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
