using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.Providers.Repair;

namespace Quorleans.Client.Loss;

/// <summary>
/// The ranges in which a group has lost keys. The store keeps them below <c>$loss/{GROUP}/</c> until a backup has filled them, because
/// a node forgets them when it stops.
/// </summary>
/// <param name="clerk">A Clerk for system keys.</param>
/// <param name="group">The group.</param>
internal sealed class AcceptedLoss(IClerk clerk, string group) : ILostRanges
{
    private readonly string _prefix = $"{KeyFamilies.Losses.Name}{{{group}}}/";
    private readonly Dictionary<string, LostKeys> _ranges = [];

    /// <summary>The ranges that were added or loaded.</summary>
    public LostKeys[] Ranges => [.. _ranges.Values.OrderBy(static range => range.Shard)];

    IEnumerable<LostRange> ILostRanges.Ranges => Ranges.Select(static range => new LostRange(range.Shard, range.From, range.To));

    /// <inheritdoc/>
    public Task AddKeysAsync(byte[][] keys, CancellationToken cancellationToken) =>
        AddAsync(keys.Select(key => new LostKeys(clerk.Shards.Of(key).Value, key, [.. key, 0])), cancellationToken);

    /// <summary>Reads the ranges of earlier commands.</summary>
    public async Task LoadAsync(CancellationToken cancellationToken)
    {
        await foreach (ScanItem item in clerk.ScanAllAsync(new() { Prefix = Encoding.UTF8.GetBytes(_prefix) }, cancellationToken))
            _ranges[Encoding.UTF8.GetString(item.Key.Span)] = JsonSerializer.Deserialize<LostKeys>(item.Value.Span)!;
    }

    /// <summary>Stores ranges. A repetition changes nothing.</summary>
    public async Task AddAsync(IEnumerable<LostKeys> ranges, CancellationToken cancellationToken)
    {
        foreach (LostKeys range in ranges)
        {
            byte[] value = JsonSerializer.SerializeToUtf8Bytes(range);
            string key = _prefix + Convert.ToHexString(SHA256.HashData(value), 0, 16);
            await clerk.PutAsync(Encoding.UTF8.GetBytes(key), value, cancellationToken);
            _ranges[key] = range;
        }
    }

    /// <summary>Deletes the ranges, so that a later backup cannot bring back keys that are deleted from now on.</summary>
    public async Task ForgetAsync(CancellationToken cancellationToken)
    {
        foreach (string key in _ranges.Keys) await clerk.DeleteAsync(key, cancellationToken);
    }

    /// <summary>Whether a key may have been lost.</summary>
    public bool Covers(ReadOnlySpan<byte> key)
    {
        int shard = clerk.Shards.Of(key).Value;
        foreach (LostKeys range in _ranges.Values)
            if (range.Shard == shard && new KeyRange(range.From, range.To).Contains(key)) return true;
        return false;
    }

    /// <summary>Whether keys with a prefix may have been lost.</summary>
    public bool Touches(ReadOnlySpan<byte> prefix)
    {
        KeyRange keys = KeyRange.OfPrefix(prefix);
        int? shard = keys.TryGetShard(clerk.Shards, out ShardId only) ? only.Value : null;
        return _ranges.Values.Any(range => range.Shard == (shard ?? range.Shard) && !keys.Intersect(new(range.From, range.To)).IsEmpty);
    }
}
