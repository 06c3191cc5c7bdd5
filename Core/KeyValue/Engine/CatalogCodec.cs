using Quorleans.KeyValue.Runs;

namespace Quorleans.KeyValue.Engine;

/// <summary>A manifest's description of a <see cref="RunSet"/>.</summary>
internal sealed record ShardRuns(long BaseIndex, long LiveBytes, byte[] HighestKey, RunInfo[] Runs);

/// <summary>
/// The list of files in a manifest (<c>u</c> and <c>bytes</c> as in <see cref="KeyValueCodec"/>):
/// <code>
/// catalog = u index  shard*                                               all shards, by number
/// shard   = u baseIndex  u liveBytes  bytes highestKey  u count  (bytes run)*     the newest run first (RunInfo)
/// </code>
/// </summary>
internal static class CatalogCodec
{
    private const int MostRuns = 1 << 20;

    public static byte[] Encode(Catalog catalog)
    {
        var writer = new PayloadWriter();
        writer.Varint(catalog.Index);
        foreach (RunSet set in catalog.Sets)
        {
            writer.Varint(set.BaseIndex);
            writer.Varint(set.LiveBytes);
            writer.Bytes(set.HighestKey);
            writer.Varint((long)set.Runs.Length);
            foreach (Run run in set.Runs) writer.Bytes(run.Info.ToBytes());
        }

        return writer.ToArray();
    }

    /// <exception cref="InvalidDataException">The bytes are malformed.</exception>
    public static (long Index, ShardRuns[] Shards) Decode(ReadOnlySpan<byte> bytes, int shardCount)
    {
        var reader = new PayloadReader(bytes);
        long index = reader.Varint();
        var shards = new ShardRuns[shardCount];
        for (int i = 0; i < shardCount; i++)
        {
            long baseIndex = reader.Varint(index), liveBytes = reader.Varint();
            byte[] highestKey = reader.Bytes().ToArray();
            var runs = new RunInfo[reader.Varint(MostRuns)];
            for (int j = 0; j < runs.Length; j++)
            {
                int at = 0;
                runs[j] = RunInfo.Read(reader.Bytes(), ref at);
            }

            shards[i] = new ShardRuns(baseIndex, liveBytes, highestKey, runs);
        }

        return reader.AtEnd ? (index, shards) : throw new InvalidDataException("The key/value snapshot's list of files is malformed.");
    }
}
