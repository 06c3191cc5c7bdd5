using Quorleans.KeyValue;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;

namespace Quorleans.Simulation;

/// <summary>The real state machine of one run of a node, with a record of its calls.</summary>
/// <param name="machine">The state machine.</param>
/// <param name="digest">Its digest.</param>
/// <param name="changed">Called after each entry, or null after a whole state was installed.</param>
internal sealed class WatchedMachine(IStateMachine machine, Func<UInt128> digest, Action<LogEntry?>? changed = null) : WrappedMachine(machine)
{
    /// <summary>Creates the store of a cluster with one group.</summary>
    internal static WatchedMachine OfStore(int resultRetentionMs)
    {
        KeyValueStateMachine store = new(ShardFunction.Default, KeyValueLimits.Default with { ResultRetentionMs = resultRetentionMs });
        return new WatchedMachine(store, () => store.Digest);
    }

    /// <summary>The changes since the checker's last look.</summary>
    internal List<(LogIndex Index, Term Term, ulong Payload, UInt128 Digest)> Applied { get; } = [];

    /// <summary>Stands in the record where a whole state was installed.</summary>
    internal static LogIndex Installed => new(-1);

    /// <summary>Called before each entry, or null.</summary>
    internal Action<LogEntry>? Applying { get; init; }

    internal LogIndex LastApplied { get; set; }

    internal UInt128 Digest => digest();

    public override ReadOnlyMemory<byte> Apply(in LogEntry entry, bool wantResult)
    {
        using (EventLoop.Leave()) Applying?.Invoke(entry);
        ReadOnlyMemory<byte> result = base.Apply(entry, wantResult);
        Applied.Add((entry.Index, entry.Term, PayloadHash.Of(entry.Payload.Span), digest()));
        using (EventLoop.Leave()) changed?.Invoke(entry);
        return result;
    }

    public override void Install(object loaded)
    {
        base.Install(loaded);
        Applied.Add((Installed, default, 0, digest()));
        changed?.Invoke(null);
    }
}
