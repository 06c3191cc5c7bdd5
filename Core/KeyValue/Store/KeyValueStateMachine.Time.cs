using Quorleans.Raft;

namespace Quorleans.KeyValue.Store;

// Keys that expire.
public sealed partial class KeyValueStateMachine
{
    /// <summary>The maximum number of keys that one entry removes over all shards. It limits the time to apply the entry.</summary>
    private const int RemovedByEntry = 4096;

    private bool _hasProposedStamp;

    /// <summary>The clock of its node; null without a node.</summary>
    internal ITailClock? TailClock { get; init; }

    /// <inheritdoc/>
    public LogTime? Alarm
    {
        get
        {
            if (TailClock is { IsStopping: true }) return null;
            long next = long.MaxValue;
            for (int i = 0; i < _state.Shards.Length; i++)
            {
                if (_state.Shards[i].Expiry is { } expiry && _state.Serves(i)) next = Math.Min(next, expiry.AlarmMs);
            }

            return next == long.MaxValue ? null : new LogTime(next);
        }
    }

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> PassTime(LogTime since, long elapsedMs)
    {
        if (_hasProposedStamp || TailClock is null || !HasExpiringTail) return new TimePassed(since.Milliseconds, elapsedMs).Encode();

        // The alarm stays due, so the leader asks again. The keys live longer by this one interval, as they do after an election.
        _hasProposedStamp = true;
        return TailCommand.Stamp(TailClock.CalendarMs).Encode();
    }

    /// <summary>The milliseconds that a key has left, to about a second. Must be called on the thread that applies entries.</summary>
    /// <returns>0 if it does not expire; null if this replica does not serve the key, or has not reached that version.</returns>
    internal long? TimeToLiveOf(ReadOnlySpan<byte> key, long version)
    {
        int shard = _shardFunction.Of(key).Value;
        if (!_state.Serves(shard) || _state.Shards[shard].Revision < version) return null;
        return _state.Shards[shard].Expiry?.Left(key) is { } left ? Math.Max(1, left) : 0;
    }

    private ReadOnlyMemory<byte> ApplyTime(in LogEntry entry)
    {
        Invariant.Check(TimePassed.TryRead(entry.Payload.Span, out TimePassed passed), $"the committed entry {entry.Index}, which lets time pass, is malformed");
        int expiring = 0;
        for (int i = 0; i < _state.Shards.Length; i++) expiring += _state.Shards[i].Expiry is not null && _state.Serves(i) ? 1 : 0;
        for (int i = 0; i < _state.Shards.Length; i++)
        {
            // The time of a frozen shard stops until another group serves it.
            if (_state.Shards[i].Expiry is null || !_state.Serves(i)) continue;
            int limit = Math.Max(1, RemovedByEntry / expiring);
            if (_state.Phases[i] != ShardPhase.Serving) _handoff.Record(i, entry.Time.Milliseconds, passed, limit, UsesFiles);
            _state.Shards[i].KeySpace.PassTime(entry.Time.Milliseconds, passed, limit);
        }

        return default;
    }
}
