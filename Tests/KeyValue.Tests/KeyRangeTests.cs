using Quorleans.Tests.Shared;

namespace Quorleans.KeyValue.Tests;

/// <summary>Ranges of keys, compared with the keys that are in them.</summary>
public sealed class KeyRangeTests
{
    private static readonly byte[] Letters = [0, (byte)'a', 0xFF];
    private static readonly byte[][] Keys = [.. AllKeys(4)];

    [Fact]
    public void Ranges_HoldTheirKeys()
    {
        foreach (byte[] name in AllKeys(3).Prepend([]))
        {
            KeyRange prefix = KeyRange.OfPrefix(name), single = KeyRange.OfKey(name);
            Assert.Equal(Keys.Where(key => key.AsSpan().StartsWith(name)), Keys.Where(key => prefix.Contains(key)));
            Assert.Equal(Keys.Where(key => key.AsSpan().SequenceEqual(name)), Keys.Where(key => single.Contains(key)));
            Assert.True(prefix.IsPrefix && single.IsKey && !prefix.IsKey);
            Assert.True(prefix.Contains(single) && !single.Contains(prefix));
        }
    }

    [Fact]
    public void Union_HasAllKeys_AndOthersOnlyIfItMustBeShort()
    {
        Random random = new(1);
        for (int i = 0; i < Depth.Of(2_000); i++)
        {
            KeyRange[] ranges = [.. Enumerable.Range(0, random.Next(1, 12)).Select(_ => Any(random))];
            int most = random.Next(1, 8);
            KeyRanges union = KeyRanges.Of(ranges), shorter = KeyRanges.Of(ranges, most);
            Assert.Equal(Keys.Where(key => ranges.Any(range => range.Contains(key))), Keys.Where(key => union.Contains(key)));
            Assert.InRange(shorter.Count, 0, most);
            Assert.All(ranges, range => Assert.True(shorter.Contains(range) && union.Contains(range)));
            if (union.Count <= most) Assert.Equal(union.Count, shorter.Count);
            KeyRange both = ranges[0].Intersect(ranges[^1]);
            Assert.Equal(Keys.Where(key => ranges[0].Contains(key) && ranges[^1].Contains(key)), Keys.Where(key => both.Contains(key)));
        }
    }

    [Fact]
    public void OneShard_IsFound_IfThereIsOnlyOne()
    {
        ShardFunction shards = ShardFunction.HashTag(64);
        Assert.True(KeyRange.OfKey("any"u8).TryGetShard(shards, out ShardId single));
        Assert.Equal(shards.Of("any"u8), single);
        Assert.True(KeyRange.OfPrefix("{user7}/"u8).TryGetShard(shards, out ShardId tagged));
        Assert.Equal(shards.Of("{user7}/mail"u8), tagged);
        Assert.True(new KeyRange("{user7}/a"u8.ToArray(), "{user7}/b"u8.ToArray()).TryGetShard(shards, out _));
        Assert.False(KeyRange.OfPrefix("{user7"u8).TryGetShard(shards, out _));
        Assert.False(KeyRange.All.TryGetShard(shards, out _));
    }

    private static KeyRange Any(Random random)
    {
        byte[] from = random.Next(6) == 0 ? [] : Keys[random.Next(Keys.Length)], to = random.Next(6) == 0 ? [] : Keys[random.Next(Keys.Length)];
        return random.Next(3) switch { 0 => KeyRange.OfKey(from), 1 => KeyRange.OfPrefix(from), _ => new KeyRange(from, to) };
    }

    private static IEnumerable<byte[]> AllKeys(int length)
    {
        if (length == 0) yield break;
        foreach (byte letter in Letters)
        {
            yield return [letter];
            foreach (byte[] rest in AllKeys(length - 1)) yield return [letter, .. rest];
        }
    }
}
