using System.Runtime.ExceptionServices;
using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>Repairs a replica's damaged shards, one at a time, and knows what cannot be repaired (docs/internals/repair.md).</summary>
internal sealed class Repairer(
    RaftCore core, IDiskState? disk, ReplicaHealth health, SnapshotCatalog catalog, SnapshotSchedule schedule, Compactor compactor,
    RepairClient client, SnapshotPuller puller, IBackgroundIo io, TurnClock clock, ReplicaLogger logger)
{
    // A member that hangs must not delay the first attempt for long.
    private const int FirstAnswerMs = 1000, AttemptsUntilLost = 3, LostPauseMs = 60_000;

    private readonly SortedList<int, DamagedPart> _parts = [];
    private readonly StepRunner _steps = new(io);
    private readonly List<LostRange> _accepted = [];
    private IRepair? _repair;
    private LogIndex _checkpointAt;

    /// <summary>Whether <see cref="Tick"/> has work.</summary>
    internal bool IsActive { get; private set; }

    /// <summary>The ranges in which no member can read some keys.</summary>
    internal LostRange[] Lost => [.. _parts.Values.SelectMany(static part => part.Lost)];

    /// <summary>The first damage, and the way out; null if there is none.</summary>
    internal string? Damage =>
        health.LostManifest is { } manifest ? $"{manifest.Message} The replica waits for a copy. If none comes: {health.DamageRemedy}"
        : _parts.Values.MaxBy(static part => part.Lost.Count) is { } part ? Describe(part)
        : null;

    private MemberId[] Peers => [.. core.Membership.All().Select(static member => member.Id).Where(id => id != core.Self).Distinct()];

    internal void OnManifestLost(Exception reason)
    {
        (health.LostManifest, IsActive) = (reason, true);
        logger.Damage(Damage!);
    }

    internal void OnDamaged(Exception reason)
    {
        IsActive = true;
        if (!disk!.Repairs.IsCurrent(reason)) disk.Repairs.RestartReaders();
        FindParts();
    }

    /// <summary>Begins to drop the keys that cannot be read. The caller repeats the call until it has ended.</summary>
    /// <param name="isShortOfSpace">Whether the node's disk is full.</param>
    /// <returns>The reason for a refusal; or the ranges of the last loss, once it is durable.</returns>
    internal (string? Refusal, LostRange[]? Dropped) AcceptLoss(bool isShortOfSpace)
    {
        if (health.AcceptsLoss) return default;
        if (!health.IsDamaged) return (null, [.. _accepted]);
        if (Peers.Length > 0 || core.Membership.Index > core.Commit)
            return ($"{core.Group.Name} has other replicas, which may have good copies. Start all their nodes, and see doctor.", null);
        if (health.HasNoState) return ("The list of the replica's files is damaged. Restore a backup into a new cluster.", null);
        if (isShortOfSpace) return ("The disk has no space to write the shard again. Free some first.", null);
        if (_repair is not null || _parts.Values.Any(static part => part.Failures == 0)) return default;
        _accepted.Clear();
        health.AcceptsLoss = true;
        foreach (DamagedPart part in _parts.Values) part.Retry = default;
        health.Unblock();
        return default;
    }

    internal void Tick()
    {
        if (!IsActive) return;
        client.Tick();
        if (_repair is not null || puller.IsActive) return;
        FindParts();
        if (!health.IsDamaged)
        {
            Settle();
            return;
        }

        // Only a rebuild helps these. The autopilot begins it when the replica has stopped.
        if (_parts.Values.FirstOrDefault(static part => part.IsHopeless) is { } hopeless && !health.IsIndispensable)
            ExceptionDispatchInfo.Throw(hopeless.Reason);

        // The others may no longer have the item that the next entry needs.
        if (health.HasNoState || (health.IsBlocked && disk!.Repairs.MayAskPeers && _parts.Values.All(static part => part.Failures > 0)))
            puller.BeginIfDue(Peers);
        if (!puller.IsActive && _parts.Values.MinBy(static part => part.Retry.NextTick) is { } next && clock.Ticks >= next.Retry.NextTick
            && HasCheckpoint()) Begin(next);
    }

    /// <summary>Releases the files of a removed replica's repairs.</summary>
    /// <returns>False while another thread uses them.</returns>
    internal bool TryEnd()
    {
        if (_steps.IsBusy || puller.IsBusy) return false;
        EndAttempt();
        puller.Reset();
        disk?.Repairs.DropOrphans();
        return true;
    }

    internal void CloseFiles() => puller.CloseFiles();

    private string Describe(DamagedPart part) => part.Reason.Message + part switch
    {
        { Lost.Count: > 0 } => $" No replica can read some keys of shard {part.Number}. The command doctor lists them, and "
            + $"accept-loss {core.Group.Name} drops them or takes them from a backup.",
        { IsHopeless: true } => $" {health.DamageRemedy}",
        { Failures: >= AttemptsUntilLost } => $" The repair of shard {part.Number} keeps failing: {part.Obstacle}",
        _ => $" Shard {part.Number} is being repaired.",
    };

    private void FindParts()
    {
        IReadOnlyList<(int Part, Exception Reason)> found = disk!.Repairs.FindDamaged();
        foreach (DamagedPart healed in _parts.Values.ExceptBy(found.Select(static one => one.Part), static part => part.Number).ToArray())
        {
            _parts.Remove(healed.Number);
            if (!health.AcceptsLoss) logger.Repair(healed.Number, clock.MsSince(healed.FoundAt));
            health.Unblock();
        }

        foreach ((int number, Exception reason) in found)
        {
            if (!_parts.TryAdd(number, new DamagedPart(number, reason, clock.Ticks))) continue;
            logger.Damage(Describe(_parts[number]));

            // A checkpoint writes a shard again that is all in memory. It also spares a restart the entries that need the block.
            schedule.Renew();
        }

        health.HasDamagedFiles = _parts.Count > 0;
    }

    /// <summary>Waits until no manifest names the damaged files any more.</summary>
    private void Settle()
    {
        health.Unblock();
        puller.Reset();
        if (schedule.IsBusy || catalog.HasStagedFiles) return;
        if (catalog.NewestFiles is { IsDamaged: true })
        {
            schedule.Renew();
        }
        else if (!catalog.HasOldFiles)
        {
            // The old entries would give a new member the state before the loss.
            if (health.AcceptsLoss) core.CompactLog(core.Applied);
            disk!.Repairs.DropOrphans();
            (IsActive, health.AcceptsLoss) = (false, false);
        }
    }

    /// <summary>A repair restores the last checkpoint. The newer that is, the fewer of its items have the others overwritten.</summary>
    private bool HasCheckpoint()
    {
        if (health.AcceptsLoss) _checkpointAt = core.Log.LastIndex;
        else if (_checkpointAt == LogIndex.Zero) _checkpointAt = core.Applied;
        if (core.Snapshot?.Index >= _checkpointAt) return !(health.AcceptsLoss && schedule.IsBusy);
        if (core.Applied >= _checkpointAt) schedule.Request();
        return false;
    }

    private void Begin(DamagedPart part)
    {
        (_repair, _checkpointAt, part.BegunAt) = (disk!.Repairs.Begin(part.Number, health.AcceptsLoss), LogIndex.Zero, clock.Ticks);
        Step(part, disk.Repairs.MayAskPeers ? Peers : [], []);
    }

    private void Step(DamagedPart part, MemberId[] peers, ReadOnlyMemory<byte>[] copies) => _steps.Run(_repair!.Step(copies), failure =>
    {
        if (failure is not (null or DiskException or OperationCanceledException)) ExceptionDispatchInfo.Throw(failure);
        if (failure is not null || _repair.Result is not null) End(part, failure, haveAllAnswered: !Peers.Except(peers).Any());
        else if (_repair.Question is { } question) Ask(part, peers, question);
        else Step(part, peers, []);
    });

    private void Ask(DamagedPart part, MemberId[] peers, byte[] question) =>
        client.Ask(peers, part.Failures == 0 ? FirstAnswerMs : Backoff.LastMs, (question, default, 0), answers => Step(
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
            if (health.AcceptsLoss)
            {
                _accepted.AddRange(repair.Holes);
                logger.AcceptedLoss(part.Number);
            }

            compactor.OnFilesChanged();
            schedule.Renew();
            FindParts();
        }

        EndAttempt();
    }

    private void OnFailed(DamagedPart part, IRepair repair, Exception? failure, bool haveAllAnswered)
    {
        part.Failures++;
        part.Retry.Fail(clock);
        part.Obstacle = failure?.Message ?? (haveAllAnswered ? "The other replicas' copies do not fit." : "Not all replicas answer.");
        part.Misses = repair.Result == RepairResult.NoCopy && haveAllAnswered ? part.Misses + 1 : 0;
        part.IsHopeless = (repair.Result == RepairResult.Inconsistent && part.Failures >= AttemptsUntilLost)
            || (Peers.Length > 0 && !disk!.Repairs.MayAskPeers);
        if (part.Misses >= (Peers.Length == 0 ? 1 : AttemptsUntilLost))
        {
            bool isNew = part.Lost.Count == 0;
            part.Lost = repair.Holes;
            repair.DeclareLost(Describe(part));
            if (isNew) logger.Loss(Describe(part));
        }

        // Each attempt writes the whole shard.
        if (!health.AcceptsLoss && (part.Lost.Count > 0 || (repair.Result == RepairResult.Inconsistent && part.IsHopeless)))
            part.Retry.NextTick = clock.TickAfter(LostPauseMs) + (100 * (clock.Ticks - part.BegunAt));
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
