using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>Gives damaged members copies of key ranges and chunks of snapshots. Both are committed state, so any role may.</summary>
internal sealed class RepairServer(
    RaftCore core, IDiskState? disk, ReplicaHealth health, SnapshotCatalog catalog, SnapshotSchedule schedule, IBackgroundIo io,
    TurnClock clock, RaftNodeOptions options)
{
    private readonly StepRunner _steps = new(io);
    private readonly Dictionary<MemberId, InboundRequest> _open = [];
    private readonly Dictionary<MemberId, (SnapshotFile File, SnapshotMetadata Snapshot, long LastTick)> _lent = [];

    /// <summary>Whether a member has recently read a snapshot, and may need more of it.</summary>
    internal bool Lends(SnapshotFile file) => _lent.Values.Any(loan => loan.File.Name == file.Name && clock.Ticks < loan.LastTick);

    internal void Serve(InboundRequest request)
    {
        RaftMessage question = request.Message;
        bool mayAnswer = disk is not null && !health.HasNoState && !_open.ContainsKey(question.From);
        if (!mayAnswer || (question.Data.IsEmpty ? PrepareChunk(question) : PrepareRange(question)) is not { } read)
        {
            request.Abandon($"The replica of {core.Group} on {options.Node} has no such copy now.");
            return;
        }

        _open.Add(question.From, request);
        RaftMessage? answer = null;
        _steps.Run(_ => answer = read(), writes: false, sequel: failure =>
        {
            if (!_open.Remove(question.From)) return;
            if (failure is null) request.SetAnswer(answer!);
            else request.Abandon(failure.Message);
            if (failure is SnapshotCorruptException or (DiskException and not FileUnavailableException)) schedule.Renew();
        });
    }

    internal void AbandonAll(string reason)
    {
        foreach (InboundRequest request in _open.Values) request.Abandon(reason);
        _open.Clear();
    }

    private static RaftMessage Reply(RaftMessage question, byte[] data, LogIndex applied, SnapshotMetadata? snapshot, long total) => new()
    {
        Kind = MessageKind.RepairReply, From = question.To, To = question.From, Term = question.Term, Sequence = question.Sequence,
        Index = applied, Snapshot = snapshot, Offset = question.Offset, TotalBytes = total, Data = data,
    };

    private Func<RaftMessage>? PrepareRange(RaftMessage question)
    {
        LogIndex applied = core.Applied;
        return disk!.Repairs.Answer(question.Data) is { } read ? () => Reply(question, read(), applied, null, 0) : null;
    }

    private Func<RaftMessage>? PrepareChunk(RaftMessage question)
    {
        if (question.Offset == 0)
        {
            if (core.Snapshot is not { } newest || newest.Index < question.Index
                || catalog.Find(newest.Index, null) is not { Files: not null } offered)
            {
                if (core.Applied >= question.Index) schedule.Renew();
                return null;
            }

            _lent[question.From] = (offered, newest, 0);
        }

        if (!_lent.TryGetValue(question.From, out var loan) || catalog.Find(loan.File.Index, loan.File.Name) != loan.File)
            return null;
        _lent[question.From] = loan with { LastTick = clock.TickAfter(Backoff.LastMs) };
        ISnapshotFiles files = loan.File.Files!.Retain();
        return () =>
        {
            using (files)
            {
                using SnapshotReader manifest = catalog.Open(loan.File.Name, verify: question.Offset == 0);
                byte[] chunk = CheckpointTransfer.Read(loan.File.Name, manifest, files, question.Offset, options.SnapshotChunkBytes);
                return Reply(question, chunk, default, loan.Snapshot, CheckpointTransfer.LengthOf(manifest, files));
            }
        };
    }
}
