using Microsoft.Extensions.Logging;

namespace Quorleans.Raft.Node;

// The scrub finds damage in files that nobody reads, while other replicas can still repair it. The node checks one part of one replica at
// a time, in one step for each look.
internal sealed partial class NodeLoop
{
    private const long ScrubStepBytes = 8 << 20;

    private (Replica Replica, IScrub Work)? _scrub;
    private bool _isScrubBusy;
    private int _nextScrubbed;

    private void Scrub()
    {
        if (_isScrubBusy) return;

        // A scrub keeps replaced files on disk.
        if (_scrub is { Replica: var owner } && (owner.Failure is not null || Find(owner.Group.Name) != owner)) EndScrub();
        if (IsShortOfSpace && MakesSpace)
        {
            EndScrub();
            return;
        }

        for (int i = 0; _scrub is null && i < _replicas.Length; i++)
        {
            Replica next = _replicas[_nextScrubbed = (_nextScrubbed + 1) % _replicas.Length];
            if (next.Failure is null) Attempt(next, static (replica, loop) => loop.BeginScrub(replica), this);
        }

        if (_scrub is not { } scrub) return;
        _isScrubBusy = true;
        RunAside(
            _ => new ScrubStepped(this, scrub.Replica, scrub.Work.Check(ScrubStepBytes), null),
            failure => new ScrubStepped(this, scrub.Replica, isDone: true, failure),
            writes: false);
    }

    private void BeginScrub(Replica replica)
    {
        if (replica.Scrubs.BeginIfDue() is { } work) _scrub = (replica, work);
    }

    private void EndScrub()
    {
        _scrub?.Work.Dispose();
        _scrub = null;
    }

    [LoggerMessage(386, LogLevel.Warning, "The scrub of a shard of {Group} on {Node} failed. Its next round reads the shard again.")]
    private static partial void LogScrubFailed(ILogger logger, GroupId group, string node, Exception reason);

    private sealed class ScrubStepped(NodeLoop loop, Replica owner, bool isDone, Exception? failure) : ReplicaEvent(owner)
    {
        internal override void Run(Replica replica)
        {
            loop._isScrubBusy = false;
            if (isDone) loop.EndScrub();
            if (failure is not null) LogScrubFailed(loop._logger, replica.Group, loop.Options.Node, failure);
        }

        internal override void Abandon(Replica replica, string reason)
        {
            loop._isScrubBusy = false;
            loop.EndScrub();
        }

        internal override void Abandon(string reason)
        {
        }
    }
}
