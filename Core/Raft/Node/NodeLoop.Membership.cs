using Microsoft.Extensions.Logging;
using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

// Creates and deletes replicas: those found in the log at start, those of new members on this node, and those of removed members.
internal sealed partial class NodeLoop
{
    private const int NoteAgainMs = 500;
    private readonly ReplicaLedger _ledger;
    private readonly HashSet<TaskCompletionSource> _noting = [];
    private readonly List<(TaskCompletionSource Noted, LedgerEntry Entry)> _unnoted = [];
    private readonly Dictionary<string, IStateMachine> _coming = new(StringComparer.Ordinal);
    private long _noteAgainAt;
    private readonly List<(long Batch, Replica Replica)> _retired = [];

    /// <summary>Loads the replicas from the log. Called at start, before the loop runs.</summary>
    internal void Recover(IDisk disk, LogRecovery recovery, RecoveryMemory memory)
    {
        // A crash may have occurred between a group's record in the log and its entry in the ledger.
        foreach (RecoveredGroup group in recovery.Groups)
            if (_ledger.MayBecome(group.Id, group.Self)) _ledger.Note(EntryOf(group.Id, group.Self, removed: false));
        memory.RequireRoomForFiles(recovery.Groups.Where(group => !WasRemoved(group)));
        List<(IStateMachine, IReadOnlyList<LogEntry>)> replays = [];
        foreach (RecoveredGroup group in recovery.Groups)
        {
            if (WasRemoved(group))
            {
                Log.RemoveGroup(group.Log);
                continue;
            }

            IStateMachine machine = _machines(group.Id);
            (long snapshotBytes, Exception? damage) = Load(disk, group, machine, memory);
            RaftRestore restore = new()
            {
                HardState = group.HardState, InitialMembership = group.Initial, Snapshot = group.Snapshot, Entries = group.Entries,
            };
            AddReplica(group.Id, group.Self, restore, group.Log, machine, group.SnapshotFile, snapshotBytes);
            if (damage is null) replays.Add((machine, group.Entries));
            else _replicas[^1].Repairer.OnManifestLost(damage);
            Vet(_replicas[^1]);
        }

        if (Memory.HasBudget) memory.RequireRoomForReplay(Memory.UsedBytes, replays);

        // If segments are missing, the other snapshots may be all that is left. So only a complete log decides about them.
        if (recovery.Groups.Count == 0 && !(_ledger.Entries.Any() && _ledger.Entries.All(static entry => entry.Removed))) return;
        Snapshots.DeleteUnreferenced(
            recovery.Groups.Where(group => !WasRemoved(group)).Select(static group => group.SnapshotFile).OfType<string>());
    }

    /// <summary>Loads a group's snapshot. A damaged manifest is returned, not thrown, if other voters can make up for it.</summary>
    private (long Bytes, Exception? Damage) Load(IDisk disk, RecoveredGroup group, IStateMachine machine, RecoveryMemory memory)
    {
        if (group.SnapshotFile is not { } file) return default;
        for (bool isRepeat = false; ; isRepeat = true)
        {
            try
            {
                return (Install(disk, file, machine, memory), null);
            }
            catch (Exception e) when (e is SnapshotCorruptException or (DiskException and not FileUnavailableException))
            {
                if (!isRepeat) continue;
                bool hasOthers = group.Snapshot!.Membership.Voters.Any(voter => voter.Id != group.Self);
                if (!hasOthers || machine.Disk is not { } files) throw;
                files.Repairs.KeepOrphans();
                return (0, e);
            }
        }
    }

    /// <summary>Loads a snapshot.</summary>
    /// <returns>The length of its file.</returns>
    private long Install(IDisk disk, string snapshot, IStateMachine machine, RecoveryMemory memory)
    {
        try
        {
            using SnapshotReader file = Snapshots.Open(snapshot);
            using Stream body = file.OpenBody(memory.RequireFreeHeap);
            try
            {
                machine.Install(machine.Load(body, CancellationToken.None));
            }
            finally
            {
                memory.OnRead(body.Position);
            }

            return file.Length;
        }
        catch (SnapshotCorruptException e) when (e.NewerFormat > 0)
        {
            throw RaftNode.Newer(disk, snapshot, $"has format {e.NewerFormat}; this program knows up to {SnapshotStore.Format}");
        }
        catch (InvalidDataException e)
        {
            // Valid checksums with unknown content mean that another program wrote the file. Leave it untouched.
            throw RaftNode.Newer(disk, snapshot, $"cannot be understood: {e.Message.TrimEnd('.')}");
        }
    }

    /// <summary>Whether a crash interrupted the deletion of a removed replica.</summary>
    private bool WasRemoved(RecoveredGroup group) =>
        _ledger.Find(group.Id.Name) is { Removed: true } past && past.Incarnation == group.Id.Incarnation && past.Member >= group.Self.Value;

    private static LedgerEntry EntryOf(GroupId group, MemberId self, bool removed) => new(group.Name, group.Incarnation, self.Value, removed);

    private void AddReplica(GroupId id, MemberId self, RaftRestore restore, LogGroup log, IStateMachine machine, string? snapshotFile = null, long snapshotBytes = 0)
    {
        RaftCore core = new(Options.Raft, id, self, restore, Options.NextSeed()) { AdaptiveTimeout = Clock.AdaptiveTimeout };
        Replica replica = new(this, core, log, machine, snapshotFile, snapshotBytes, _admission);
        if (!_ports.TryAdd(id.Name, replica)) throw new InvalidOperationException($"Group {id.Name} has a replica here already.");
        SetReplicas([.. _replicas, replica]);
        replica.MemoryMeter.Measure();
    }

    /// <summary>
    /// First step of creating a replica: writes its record to the log. <paramref name="durable"/> completes when the record is durable.
    /// </summary>
    /// <remarks>
    /// The factory of state machines is called once for each replica, and before anything is written: applications keep the newest machine of each
    /// group, and if they do not know the group, the disk must hold nothing of it.
    /// </remarks>
    internal LogGroup BeginReplica(GroupId id, MemberId self, Membership initial, IStateMachine? machine, TaskCompletionSource durable)
    {
        if (_ports.ContainsKey(id.Name) || _coming.ContainsKey(id.Name)) throw new RaftRefusedException($"Group {id.Name} has a replica on {Options.Node} already.");
        if (!_ledger.MayBecome(id, self))
            throw new RaftRefusedException($"NotMember: the disk of {Options.Node} was member {_ledger.Find(id.Name)!.Member} of {id.Name} and has lost its data; it cannot be member {self}.");
        machine ??= _machines(id);
        LogGroup opened = Log.OpenGroup(id, self, initial);
        _durableWaiters.Enqueue((Log.PendingSequence, durable));
        _coming.Add(id.Name, machine);
        return opened;
    }

    /// <summary>Undoes <see cref="BeginReplica"/>.</summary>
    internal bool CancelReplica(LogGroup log)
    {
        Log.RemoveGroup(log);
        return _coming.Remove(log.Id.Name);
    }

    /// <summary>Last step of creating a replica: it answers requests from here on.</summary>
    internal bool EndReplica(LogGroup log, Membership initial)
    {
        _coming.Remove(log.Id.Name, out IStateMachine? machine);
        AddReplica(log.Id, log.Self, new RaftRestore { InitialMembership = initial }, log, machine!);
        return true;
    }

    /// <summary>Writes an entry to the ledger on another thread. A full disk or too many open files delay the write.</summary>
    /// <returns>A task that completes when the entry is durable.</returns>
    internal Task Note(GroupId group, MemberId self, string? removedFrom = null) =>
        Note(EntryOf(group, self, removedFrom is not null) with { Others = removedFrom });

    private Task Note(LedgerEntry entry)
    {
        TaskCompletionSource noted = new(_inbox.Completions);
        _noting.Add(noted);
        NoteAside(noted, entry);
        return noted.Task;
    }

    private void NoteAside(TaskCompletionSource noted, LedgerEntry entry) =>
        _scheduler.RunAside(() =>
        {
            Exception? failure = null;
            try
            {
                _ledger.Note(entry);
            }
            catch (Exception e)
            {
                failure = e;
                StopIfDiskFailed(e);
            }

            _ = _inbox.CallAsync(loop => loop.OnNoted(noted, entry, failure));
        });

    private bool OnNoted(TaskCompletionSource noted, LedgerEntry entry, Exception? failure)
    {
        if (failure is DiskFullException or FileUnavailableException)
        {
            _unnoted.Add((noted, entry));
            _noteAgainAt = Ticks + (NoteAgainMs / Options.Raft.TickMilliseconds);
            return false;
        }

        _noting.Remove(noted);
        return failure is null ? noted.TrySetResult() : noted.TrySetException(failure);
    }

    internal void SendJoin(Replica replica, Member member)
    {
        RaftMessage join = new()
        {
            Kind = MessageKind.Join, From = replica.Self, To = member.Id, Term = replica.Core.Term, NodeId = member.NodeId,
            // If the log no longer contains its beginning, the member first gets a snapshot, which has its own configuration.
            Initial = replica.Core.BaseMembership with { Index = LogIndex.Zero },
        };
        _ = SendJoinAsync(replica, member, join);
    }

    private async Task SendJoinAsync(ReplicaPort port, Member member, RaftMessage join)
    {
        try
        {
            byte[] frame = MessageCodec.Encode(Options.ClusterId, port.Group, join);
            await ((Task)_transport.SendAsync(port.Group, member, MessageKind.Join, frame)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        catch (Exception)
        {
            // Unreachable or refused. The next undelivered request to the member repeats the Join.
        }

        _inbox.Post(new JoinAnswered(port, member.Id));
    }

    /// <summary>
    /// Deletes a replica that its group has removed. It answers no more requests. The removal is recorded first, then all data is deleted.
    /// </summary>
    internal bool Retire(ReplicaPort port) => Retire(Open(port));

    /// <inheritdoc cref="Retire(ReplicaPort)"/>
    internal bool Retire(Replica replica)
    {
        if (replica.IsRetiring) return false;
        replica.IsRetiring = true;
        replica.Fail($"NotMember: {Options.Node} was removed from {replica.Group}.");
        LogRemoved(_logger, Options.Node, replica.Self.Value, replica.Group);
        string others = string.Join(' ', replica.Core.Membership.Voters.Select(static voter => voter.Node).Where(node => node != Options.Node).Distinct());
        _ = DeleteAsync(replica, Note(replica.Group, replica.Self, removedFrom: others));
        return true;
    }

    private async Task DeleteAsync(ReplicaPort port, Task noted)
    {
        try
        {
            await noted.ConfigureAwait(false);
            await _inbox.CallAsync(loop => loop.Remove(port)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is DiskException or IOException or RaftRefusedException)
        {
            // The node has stopped, or its disk failed. The next start loads the replica again, and its group tells it again that it was removed.
        }
    }

    private bool Remove(ReplicaPort port)
    {
        Replica replica = Open(port);
        Log.RemoveGroup(replica.LogGroup);
        replica.MemoryMeter.Release();
        _retired.Add((Log.PendingSequence, replica));
        SetReplicas([.. _replicas.Where(other => other != replica)]);
        return _ports.TryRemove(replica.Group.Name, out _);
    }

    private void CleanRetired()
    {
        if (_unnoted.Count > 0 && Ticks >= _noteAgainAt)
        {
            foreach ((TaskCompletionSource noted, LedgerEntry entry) in _unnoted) NoteAside(noted, entry);
            _unnoted.Clear();
        }

        for (int i = _retired.Count - 1; i >= 0; i--)
            if (_retired[i].Batch <= Log.DurableSequence && _retired[i].Replica.TryDeleteFiles()) _retired.RemoveAt(i);
    }

    [LoggerMessage(5, LogLevel.Information, "{Node}, member {Member}, was removed from {Group}; its data is deleted.")]
    private static partial void LogRemoved(ILogger logger, string node, int member, GroupId group);
}
