using Quorleans.Raft;

namespace Quorleans.KeyValue.Store;

// The changes that wait for the archive; see ShardTail.
public sealed partial class KeyValueStateMachine
{
    // A stamp travels in one entry when its shard moves. A longer one is left out, and the next one follows in a second.
    private const int MostStampBytes = 256 << 10;

    /// <summary>Whether a tail may get changes without a write, because keys expire. On another thread it may be slightly old.</summary>
    internal bool HasExpiringTail => Array.Exists(_state.Shards, static shard => shard is { Tail: not null, Expiry: not null });

    /// <summary>Describes the tails of the served shards. On another thread than the loop, the values may be slightly old.</summary>
    internal List<TailStatus> DescribeTails()
    {
        (StoreState state, List<TailStatus> tails) = (_state, []);
        for (int i = 0; i < state.Shards.Length; i++)
        {
            if (state.Serves(i) && state.Shards[i].Tail is { } tail)
                tails.Add(new(Self.Gid, i, tail.ItemBytes, tail.Changed, tail.Chain, tail.Archived, tail.First > tail.Archived));
        }

        return tails;
    }

    private string? ValidateTails(ReadOnlySpan<byte> payload) => TailCommand.Read(payload, _shardFunction.ShardCount) is null
        ? "The command for the shards' tails is malformed."
        : ClusterFormats.Refusal(ClusterFormats.Tails, ClusterVersion);

    private ReadOnlyMemory<byte> ApplyTails(in LogEntry entry)
    {
        TailCommand? command = TailCommand.Read(entry.Payload.Span, _state.Shards.Length);
        Invariant.Check(command is not null, $"the committed entry {entry.Index}, which is for the shards' tails, is malformed");
        (TailAction action, long[] numbers) = command!;
        if (action == TailAction.Stamp) Stamp(numbers[0]);
        else if (action == TailAction.Shorten) Shorten(numbers[0]);
        else if (action == TailAction.Start) ApplyToAll(_ => new TailStep(action, numbers[0], (int)numbers[1]));
        else ApplyToAll(shard => new TailStep(action, action == TailAction.Trim ? numbers[shard] : 0));
        return default;
    }

    // Each replica's node may ask for it, also one that lags, so the state decides.
    private void Shorten(long mostBytes)
    {
        (long bytes, int longest) = (0, 0);
        foreach (TailStatus tail in DescribeTails())
            (bytes, longest) = (bytes + tail.Bytes, Math.Max(longest, _state.Shards[tail.Shard].Tail!.Count));
        // The writer may have all but the newest chunks in its memory. The archive then gets no gap.
        if (bytes > mostBytes) ApplyToAll(_ => new TailStep(TailAction.Shorten, longest > 1 ? 1 : 0));
    }

    private void ApplyToAll(Func<int, TailStep> stepOf)
    {
        for (int i = 0; i < _state.Shards.Length; i++)
            if (_state.Serves(i)) Apply(i, stepOf(i));
    }

    private void Stamp(long calendarMs)
    {
        GroupCut cut = ReadCut();
        if (Array.FindAll(cut.Shards, static shard => shard.Tail is not null) is not [var first, ..] shards) return;
        // The stamp takes the next revision of the shard that keeps it.
        shards[0] = first with { Revision = first.Revision + 1 };
        HashSet<ReadOnlyMemory<byte>> decided = new(KeyComparer.Instance);
        foreach (byte[] id in shards.Length == _state.Shards.Length ? cut.Committed : []) decided.Add(id);
        byte[] stamp = new TailStamp(calendarMs, shards, [.. Array.FindAll(cut.Prepared, part => decided.Contains(part.Id))]).Encode();
        if (stamp.Length <= MostStampBytes) Apply(first.Shard, new TailStep(TailAction.Stamp, 0, Stamp: stamp));
    }

    private void Apply(int shard, in TailStep step)
    {
        if (_state.Phases[shard] != ShardPhase.Serving) _handoff.Record(shard, _state.TimeMs, step, UsesFiles);
        step.ApplyTo(ref _state.Shards[shard].Items);
    }
}
