using System.Runtime.ExceptionServices;
using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>Repairs a replica's damaged shards, one at a time, and knows what cannot be repaired (docs/internals/repair.md).</summary>
internal sealed class Repairer : RepairPart
{
    // A member that hangs must not delay the first attempt for long.
    private const int FirstAnswerMs = 1000, AttemptsUntilLost = 3, LostPauseMs = 60_000;

    private readonly SortedList<int, DamagedPart> _parts = [];
    private readonly SnapshotPuller _puller;
    private readonly List<LostRange> _accepted = [];
    private Exception? _lostManifest;
    private IRepair? _repair;
    private LogIndex _checkpointAt;

    internal Repairer(Replica replica, NodeLoop node)
        : base(replica, node) => _puller = new SnapshotPuller(replica, node, Questions = new RepairClient(replica, node));

    internal RepairClient Questions { get; }

    /// <summary>Whether <see cref="Tick"/> has work.</summary>
    internal bool IsActive { get; private set; }

    internal bool IsDamaged => _parts.Count > 0 || HasNoState;

    /// <summary>Whether the state machine is empty, because its manifest could not be read at the start.</summary>
    internal bool HasNoState => _lostManifest is not null;

    /// <summary>Whether lost keys are being dropped. The replica takes neither clients nor members until that is durable.</summary>
    internal bool AcceptsLoss { get; private set; }

    /// <summary>The ranges in which no member can read some keys.</summary>
    internal LostRange[] Lost => [.. _parts.Values.SelectMany(static part => part.Lost)];

    /// <summary>The first damage, and the way out; null if there is none.</summary>
    internal string? Damage =>
        _lostManifest is { } manifest ? $"{manifest.Message} The replica waits for a copy. If none comes: {Replica.DamageRemedy}"
        : _parts.Values.MaxBy(static part => part.Lost.Count) is { } part ? Describe(part)
        : null;

    private MemberId[] Peers => [.. Core.Membership.All().Select(static member => member.Id).Where(id => id != Core.Self).Distinct()];

    internal void OnManifestLost(Exception reason)
    {
        (_lostManifest, IsActive) = (reason, true);
        Node.ReportDamage(Group, Damage!);
    }

    internal void OnInstalled() => _lostManifest = null;

    internal void OnDamaged(Exception reason)
    {
        IsActive = true;
        if (!Disk!.Repairs.IsCurrent(reason)) Disk.Repairs.RestartReaders();
        FindParts();
    }

    /// <summary>Begins to drop the keys that cannot be read. The caller repeats the call until it has ended.</summary>
    /// <returns>The reason for a refusal; or the ranges of the last loss, once it is durable.</returns>
    internal (string? Refusal, LostRange[]? Dropped) AcceptLoss()
    {
        if (AcceptsLoss) return default;
        if (!IsDamaged) return (null, [.. _accepted]);
        if (Peers.Length > 0 || Core.Membership.Index > Core.Commit)
            return ($"{Group.Name} has other replicas, which may have good copies. Start all their nodes, and see doctor.", null);
        if (HasNoState) return ("The list of the replica's files is damaged. Restore a backup into a new cluster.", null);
        if (Node.IsShortOfSpace) return ("The disk has no space to write the shard again. Free some first.", null);
        if (_repair is not null || _parts.Values.Any(static part => part.Failures == 0)) return default;
        _accepted.Clear();
        AcceptsLoss = true;
        foreach (DamagedPart part in _parts.Values) part.Retry = default;
        Replica.AbandonClients();
        Replica.Unblock();
        return default;
    }

    internal void Tick()
    {
        if (!IsActive) return;
        Questions.Tick();
        if (_repair is not null || _puller.IsActive) return;
        FindParts();
        if (!IsDamaged)
        {
            Settle();
            return;
        }

        // Only a rebuild helps these. The autopilot begins it when the replica has stopped.
        if (_parts.Values.FirstOrDefault(static part => part.IsHopeless) is { } hopeless && !Replica.IsIndispensable)
            ExceptionDispatchInfo.Throw(hopeless.Reason);

        // The others may no longer have the item that the next entry needs.
        if (HasNoState || (Replica.IsBlocked && Disk!.Repairs.MayAskPeers && _parts.Values.All(static part => part.Failures > 0)))
            _puller.BeginIfDue(Peers);
        if (!_puller.IsActive && _parts.Values.MinBy(static part => part.Retry.NextTick) is { } next && Node.Ticks >= next.Retry.NextTick
            && HasCheckpoint()) Begin(next);
    }

    /// <summary>Releases the files of a removed replica's repairs.</summary>
    /// <returns>False while another thread uses them.</returns>
    internal bool TryEnd()
    {
        if (IsBusy || _puller.IsBusy) return false;
        EndAttempt();
        _puller.Reset();
        Disk?.Repairs.DropOrphans();
        return true;
    }

    internal void CloseFiles() => _puller.CloseFiles();

    private string Describe(DamagedPart part) => part.Reason.Message + part switch
    {
        { Lost.Count: > 0 } => $" No replica can read some keys of shard {part.Number}. The command doctor lists them, and "
            + $"accept-loss {Group.Name} drops them or takes them from a backup.",
        { IsHopeless: true } => $" {Replica.DamageRemedy}",
        { Failures: >= AttemptsUntilLost } => $" The repair of shard {part.Number} keeps failing: {part.Obstacle}",
        _ => $" Shard {part.Number} is being repaired.",
    };

    private void FindParts()
    {
        IReadOnlyList<(int Part, Exception Reason)> found = Disk!.Repairs.FindDamaged();
        foreach (DamagedPart healed in _parts.Values.ExceptBy(found.Select(static one => one.Part), static part => part.Number).ToArray())
        {
            _parts.Remove(healed.Number);
            if (!AcceptsLoss) Node.ReportRepair(Group, healed.Number, (Node.Ticks - healed.FoundAt) * Node.Options.Raft.TickMilliseconds);
            Replica.Unblock();
        }

        foreach ((int number, Exception reason) in found)
        {
            if (!_parts.TryAdd(number, new DamagedPart(number, reason, Node.Ticks))) continue;
            Node.ReportDamage(Group, Describe(_parts[number]));

            // A checkpoint writes a shard again that is all in memory. It also spares a restart the entries that need the block.
            Replica.Snapshots.Renew();
        }
    }

    /// <summary>Waits until no manifest names the damaged files any more.</summary>
    private void Settle()
    {
        Replica.Unblock();
        _puller.Reset();
        if (Replica.Snapshots.IsBusy || Replica.Installer.HasUnloggedFiles) return;
        if (Replica.Snapshots.NewestFiles is { IsDamaged: true })
        {
            Replica.Snapshots.Renew();
        }
        else if (!Replica.Snapshots.HasOldFiles)
        {
            // The old entries would give a new member the state before the loss.
            if (AcceptsLoss) Core.CompactLog(Core.Applied);
            Disk!.Repairs.DropOrphans();
            (IsActive, AcceptsLoss) = (false, false);
        }
    }

    /// <summary>A repair restores the last checkpoint. The newer that is, the fewer of its items have the others overwritten.</summary>
    private bool HasCheckpoint()
    {
        if (AcceptsLoss) _checkpointAt = Core.Log.LastIndex;
        else if (_checkpointAt == LogIndex.Zero) _checkpointAt = Core.Applied;
        if (Core.Snapshot?.Index >= _checkpointAt) return !(AcceptsLoss && Replica.Snapshots.IsBusy);
        if (Core.Applied >= _checkpointAt) Replica.Snapshots.Request();
        return false;
    }

    private void Begin(DamagedPart part)
    {
        (_repair, _checkpointAt, part.BegunAt) = (Disk!.Repairs.Begin(part.Number, AcceptsLoss), LogIndex.Zero, Node.Ticks);
        Step(part, Disk.Repairs.MayAskPeers ? Peers : [], []);
    }

    private void Step(DamagedPart part, MemberId[] peers, ReadOnlyMemory<byte>[] copies) => RunAside(_repair!.Step(copies), failure =>
    {
        if (failure is not (null or DiskException or OperationCanceledException)) ExceptionDispatchInfo.Throw(failure);
        if (failure is not null || _repair.Result is not null) End(part, failure, haveAllAnswered: !Peers.Except(peers).Any());
        else if (_repair.Question is { } question) Ask(part, peers, question);
        else Step(part, peers, []);
    });

    private void Ask(DamagedPart part, MemberId[] peers, byte[] question) =>
        Questions.Ask(peers, part.Failures == 0 ? FirstAnswerMs : Backoff.LastMs, (question, default, 0), answers => Step(
            part,
            [.. answers.Select(static answer => answer.From)],
            [.. answers.OrderByDescending(static answer => answer.Index.Value).Select(static answer => answer.Data)]));

    private void End(DamagedPart part, Exception? failure, bool haveAllAnswered)
    {
        IRepair repair = _repair!;
        if (failure is not null || repair.Result != RepairResult.Written)
        {
            OnFailed(part, repair, failure, haveAllAnswered);
        }
        else if (repair.Complete())
        {
            if (AcceptsLoss)
            {
                _accepted.AddRange(repair.Holes);
                Node.ReportAcceptedLoss(Group, part.Number);
            }

            Replica.Maintenance.OnFilesChanged();
            Replica.Snapshots.Renew();
            FindParts();
        }

        EndAttempt();
    }

    private void OnFailed(DamagedPart part, IRepair repair, Exception? failure, bool haveAllAnswered)
    {
        part.Failures++;
        part.Retry.Fail(Node);
        part.Obstacle = failure?.Message ?? (haveAllAnswered ? "The other replicas' copies do not fit." : "Not all replicas answer.");
        part.Misses = repair.Result == RepairResult.NoCopy && haveAllAnswered ? part.Misses + 1 : 0;
        part.IsHopeless = (repair.Result == RepairResult.Inconsistent && part.Failures >= AttemptsUntilLost)
            || (Peers.Length > 0 && !Disk!.Repairs.MayAskPeers);
        if (part.Misses >= (Peers.Length == 0 ? 1 : AttemptsUntilLost))
        {
            bool isNew = part.Lost.Count == 0;
            part.Lost = repair.Holes;
            repair.DeclareLost(Describe(part));
            if (isNew) Node.ReportLoss(Group, Describe(part));
        }

        // Each attempt writes the whole shard.
        if (!AcceptsLoss && (part.Lost.Count > 0 || (repair.Result == RepairResult.Inconsistent && part.IsHopeless)))
            part.Retry.NextTick = Backoff.TickAfter(Node, LostPauseMs) + (100 * (Node.Ticks - part.BegunAt));
    }

    private void EndAttempt()
    {
        _repair?.Dispose();
        _repair = null;
    }

    private sealed class DamagedPart(int number, Exception reason, long foundAt)
    {
        public Backoff Retry;

        public int Number => number;

        public Exception Reason => reason;

        public long FoundAt => foundAt;

        public long BegunAt { get; set; }

        public int Failures { get; set; }

        /// <summary>The attempts in a row in which all members answered, and none had a copy.</summary>
        public int Misses { get; set; }

        public string? Obstacle { get; set; }

        public bool IsHopeless { get; set; }

        public IReadOnlyList<LostRange> Lost { get; set; } = [];
    }
}
