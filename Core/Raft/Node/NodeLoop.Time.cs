namespace Quorleans.Raft.Node;

// Time: counts the ticks, passes them to the replicas, and lets the loop sleep until a tick has work. Most replicas are idle, and reading their memory would take most of the time. So
// a replica's time advances only when it has work.
internal sealed partial class NodeLoop
{
    private const int MaximumIdleTicks = 100;
    private const int LookTicks = 100;
    private readonly List<InboundBundle> _open = [];
    private int _fullTicks;
    private long _sequenceAtTick;
    private LoopClock? _loopClock;
    private int _plannedTicks = 1;
    private long[] _due = []; // for each replica the tick at which it has work
    private long _nextLook;

    internal TurnClock Clock { get; }

    /// <summary>The waits of the scheduler's clock. A caller that provides the ticks may provide these, too.</summary>
    internal CpuWaits? CpuWaits { get; set; }

    internal long Ticks => Clock.Ticks;

    /// <inheritdoc/>
    public TimeSpan LeaseTime => Options.LeaseReads ? Options.LeaseClock() : TimeSpan.Zero;

    /// <summary>The <see cref="LeaseTime"/> of the node's start.</summary>
    internal TimeSpan Started { get; }

    /// <summary>Starts the scheduler's clock, if it has one.</summary>
    /// <returns>False if the caller must provide the ticks by <see cref="NodeInbox.Tick"/>.</returns>
    internal bool TryStartClock()
    {
        _loopClock = (_scheduler as IClockScheduler)?.StartClock(Options, _inbox.Schedule);
        CpuWaits = _loopClock?.CpuWaits;
        return _loopClock is not null;
    }

    /// <summary>Lets the loop's thread sleep until a replica or the log has work.</summary>
    private void PlanNextTick()
    {
        if (_loopClock is null) return;
        if (_isAbandoned)
        {
            _loopClock.Sleep(MaximumIdleTicks);
            return;
        }

        bool logHasWork = Log.HasPending || Log.IsInFlight || Log.NeedsSeal;
        bool watchesDisk = IsShortOfSpace || DiskHealth.IsInUse;
        bool hasWaiters = Requests.AreWaiting || _open.Count + _unnoted.Count + _retired.Count > 0;
        int idle = logHasWork || watchesDisk || hasWaiters ? 1 : MaximumIdleTicks;
        foreach (long due in _due) idle = (int)Math.Clamp(due - Ticks, 1, idle);
        if (Pulses.DueAt is { } nextPulse) idle = (int)Math.Clamp(nextPulse - Ticks, 1, idle);
        _plannedTicks = idle;
        _loopClock.Sleep(idle);
    }

    private int TakeTicks() => _loopClock is null ? _inbox.TakeTicks() : _loopClock.TakeTicks(Options.Time.GetTimestamp());

    /// <summary>
    /// Counts the ticks since the last turn. The loop may have slept until a message arrived, and the effect of a message depends on the election timer. So a replica's
    /// timer advances before it handles a message, and the other work of the ticks follows.
    /// </summary>
    private int CountTicks()
    {
        // After a pause of the process, do not catch up on all lost ticks, because the messages of that time have not arrived yet. A leader's heartbeat
        // must be due afterwards. The check of its quorum must not be due, because the answers to the last heartbeat may be among these messages.
        (int election, int heartbeat) = (Options.Raft.ElectionTicks, Options.Raft.HeartbeatTicks);
        int passed = TakeTicks();
        int ticks = Math.Min(passed, Math.Max(_plannedTicks, Math.Min(_plannedTicks + heartbeat, election - heartbeat)));
        Clock.Advance(ticks, lacksCpu: CpuWaits is { Percent: > 0 });
        if (ticks == 0 || Options.Congestion is not { } congestion) return ticks;
        int expectedTicks = _plannedTicks + (_loopClock?.OversleptTicks ?? 0);
        int lateTicks = Math.Max(passed - expectedTicks, _loopClock?.TakeLateTicks() ?? 0);

        // Throttling may be too brief to count as a stall, yet it can stretch a rare garbage collection beyond the election timeout.
        if (congestion.IsAtCpuLimit()) lateTicks = Math.Max(lateTicks, election);
        Clock.Extend(congestion.ReadExtensionMs(), lateTicks, congestion.ReadCpuCores());
        return ticks;
    }

    private void Tick(int ticks)
    {
        bool stalled = Watchdog.Look(ticks, Log.DurableSequence, waits: Log.IsInFlight || Log.HasPending);
        WatchDisk(ticks);
        // From time to time, and while the disk has a problem, all replicas are due.
        bool looks = Ticks >= _nextLook, all = stalled || IsShortOfSpace || looks;
        if (looks) _nextLook = Ticks + LookTicks;
        if (all) Jobs.LooksForMerges = true;
        if (all || HasLittleSpace) Log.KeptFree = LargestReserve();
        if (looks) Scrub();
        _fullTicks = IsLogFull ? _fullTicks + ticks : 0;
        // Each deletion causes a snapshot, which may fail or free no space. While clients delete, MakesSpace alone would delay the transfer forever.
        bool full = IsLogFull && (!MakesSpace || _fullTicks > DiskQuota.ElectionsWithoutSpace * Options.Raft.ElectionTicks);
        CleanRetired();
        Pulses.SendIfDue();
        bool heartbeats = false;
        for (int i = 0; i < _due.Length; i++)
        {
            if (!all && _due[i] > Ticks) continue;
            Tick(_replicas[i], stalled, full);
            heartbeats |= _replicas[i].Core.HasSentHeartbeats;
        }

        // Leaders whose heartbeats are due soon send them now, so that all groups share messages.
        for (int i = 0; heartbeats && i < _due.Length; i++)
        {
            if (_due[i] - Ticks > Options.Raft.HeartbeatTicks / 2 || _replicas[i].Failure is not null) continue;
            if (_replicas[i].IsBehind) Tick(_replicas[i], stalled, full);
            _replicas[i].Core.SendHeartbeatsEarly();
            if (_replicas[i].HasWork) MarkDirty(_replicas[i]);
        }

        for (int i = _open.Count - 1; i >= 0; i--)
        {
            if (_open[i].Answered.IsCompleted) _open.RemoveAt(i);
            else if (Ticks - _open[i].TakenAt >= Options.Raft.HeartbeatTicks) _open[i].Close();
        }
    }

    private void Tick(Replica replica, bool stalled, bool full)
    {
        if (replica.Failure is null) Attempt(replica, static (r, disk) => r.Tick(disk.stalled, disk.full), (stalled, full));
        if (replica.Failure is null && replica.HasWork) MarkDirty(replica);
        else Plan(replica);
    }

    /// <summary>Notes when a replica has work next. Called after each change of the replica.</summary>
    private void Plan(Replica replica)
    {
        bool isHere = replica.Place < _replicas.Length && _replicas[replica.Place] == replica; // it may have been removed
        if (isHere) _due[replica.Place] = replica.DueAt;
    }

    private void SetReplicas(Replica[] replicas)
    {
        _replicas = replicas;
        Memory.Replicas = replicas.Length;
        _due = new long[replicas.Length]; // all are due
        for (int i = 0; i < replicas.Length; i++) replicas[i].Place = i;
    }

    /// <summary>Closes a bundle of heartbeats after a heartbeat interval, even if some groups have not answered.</summary>
    internal void CloseLater(InboundBundle bundle) => _open.Add(bundle);

    /// <summary>Seals the last batch if none has followed it since the last tick. Usually the next batch makes this write unnecessary.</summary>
    private void SealIfIdle()
    {
        if (Log.NeedsSeal && Log.PendingSequence == _sequenceAtTick && GatherLeft() is null) Log.Seal();
        _sequenceAtTick = Log.PendingSequence;
    }
}
