namespace Quorleans.KeyValue;

/// <summary>The kinds of <see cref="TailCommand"/>. The numbers are in logs.</summary>
internal enum TailAction : byte
{
    None = 0,
    Start = 1,
    Trim = 2,
    Shorten = 3,
    Stop = 4,
    Stamp = 5,
}

/// <summary>
/// An entry for the tails of all shards that a group serves: <c>0x14  action(1 byte)  u count  u number*</c>. Only nodes send it, and
/// they may repeat it. See docs/internals/decisions/0052-tails.md.
/// </summary>
internal sealed record TailCommand(TailAction Action, long[] Numbers)
{
    public const byte FirstByte = 0x14;

    /// <summary>The highest size at which a tail's newest records become a chunk.</summary>
    public const int MostChunkBytes = 16 << 10;

    /// <summary>Ends the tails, and drops their changes.</summary>
    public static TailCommand Stop { get; } = new(TailAction.Stop, []);

    /// <summary>Gives a tail to each shard that has none.</summary>
    /// <param name="seed">A random number, which tells these tails from all others.</param>
    /// <param name="chunkBytes">The size at which records become a chunk.</param>
    public static TailCommand Start(long seed, int chunkBytes) => new(TailAction.Start, [seed, chunkBytes]);

    /// <summary>Drops the changes up to a restore point that the archive has stored.</summary>
    public static TailCommand Trim(long[] revisions) => new(TailAction.Trim, revisions);

    /// <summary>Drops the older half of each tail although it is not archived, if the group's chunks exceed a size.</summary>
    public static TailCommand Shorten(long mostBytes) => new(TailAction.Shorten, [mostBytes]);

    /// <summary>Adds the group's position with a calendar time to a tail: a <see cref="TailStamp"/>.</summary>
    public static TailCommand Stamp(long calendarMs) => new(TailAction.Stamp, [Math.Max(0, calendarMs)]);

    public static bool Is(ReadOnlySpan<byte> payload) => payload is [FirstByte, ..];

    /// <summary>Reads an entry; null if it is malformed.</summary>
    public static TailCommand? Read(ReadOnlySpan<byte> payload, int shardCount)
    {
        PayloadReader reader = new(payload[1..]);
        TailCommand command = new((TailAction)reader.Byte(), new long[reader.Varint(ShardFunction.MaxShards)]);
        for (int i = 0; i < command.Numbers.Length; i++) command.Numbers[i] = reader.Varint();
        bool fits = command is (TailAction.Start, [_, >= 1 and <= MostChunkBytes]) or (TailAction.Shorten or TailAction.Stamp, [_])
            or (TailAction.Stop, []) || (command.Action == TailAction.Trim && command.Numbers.Length == shardCount);
        return fits && reader.AtEnd ? command : null;
    }

    public byte[] Encode()
    {
        PayloadWriter writer = new();
        writer.Byte(FirstByte);
        writer.Byte((byte)Action);
        writer.Varint((long)Numbers.Length);
        foreach (long number in Numbers) writer.Varint(number);
        return writer.ToArray();
    }
}
