namespace Quorleans.KeyValue.Store;

// The keys that the steps of an import use. Checkpoints write an imported shard to disk while it arrives, and its items are evicted.
internal sealed partial class ShardHandoff
{
    /// <summary>Notes the keys that a step may use.</summary>
    public static void AddNeeds(StoreState state, ReadOnlySpan<byte> payload, KeyNeeds needs)
    {
        if (HandoffCommand.Read(payload, out HandoffCommand command).IsError) return;
        int shard = command.Move.Shard.Value;
        if ((uint)shard >= (uint)state.Slots.Length || state.Slots[shard].Import is not { } import) return;
        if (command.Kind == HandoffKind.ImportChunk) AddNeedsOfChunk(import, command.Content, needs);
        if (command.Kind is not (HandoffKind.ImportDelta or HandoffKind.Activate)) return;

        var reader = new PayloadReader(command.Content);
        while (reader.Remaining > 0 && !reader.Failed)
        {
            reader.Varint();
            reader.Client();
            if (TailStep.TryRead(ref reader) is not null) continue;
            ReadRules(ref reader);
            WriteOperationView operation = default;
            if (WriteBatchReader.ReadOperation(ref reader, ref operation) is not null) return;
            needs.Add(import.Shard, operation);
        }
    }

    // An item is checked for duplicates, and an end for its key.
    private static void AddNeedsOfChunk(ShardImport import, ReadOnlySpan<byte> content, KeyNeeds needs)
    {
        if (import.PartKey is { } part) needs.Add(import.Shard, part, needsValue: false);
        var reader = new PayloadReader(content);
        for (bool ok = true; ok && reader.Remaining > 0;)
        {
            byte kind = reader.Byte();
            PayloadReader ahead = reader;
            ReadOnlySpan<byte> key = ahead.Bytes();
            if (kind is ShardChunk.Item or ShardChunk.ItemHead) needs.Add(import.Shard, key, needsValue: false);
            else if (kind == ShardChunk.End && key is [ExpiryTable.KeyRecord, _, ..]) needs.Add(import.Shard, key[1..], needsValue: false);
            int version = 0;
            ok = TakePart(null, needs.Shards, kind, ref reader, ref version);
        }
    }
}
