using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>Gives damaged members copies of key ranges and chunks of snapshots. Both are committed state, so any role may.</summary>
internal sealed class RepairServer(Replica replica, NodeLoop node) : RepairPart(replica, node)
{
    private readonly Dictionary<MemberId, InboundRequest> _open = [];
    private readonly Dictionary<MemberId, (SnapshotFile File, SnapshotMetadata Snapshot, long LastTick)> _lent = [];

    /// <summary>Whether a member has recently read a snapshot, and may need more of it.</summary>
    internal bool Lends(SnapshotFile file) => _lent.Values.Any(loan => loan.File.Name == file.Name && Node.Ticks < loan.LastTick);

    internal void Serve(InboundRequest request)
    {
        RaftMessage question = request.Message;
        bool mayAnswer = Disk is not null && !Replica.Repairer.HasNoState && !_open.ContainsKey(question.From);
        if (!mayAnswer || (question.Data.IsEmpty ? PrepareChunk(question) : PrepareRange(question)) is not { } read)
        {
            request.Abandon($"The replica of {Group} on {Node.Options.Node} has no such copy now.");
            return;
        }

        _open.Add(question.From, request);
        RaftMessage? answer = null;
        RunAside(_ => answer = read(), writes: false, sequel: failure =>
        {
            if (!_open.Remove(question.From)) return;
            if (failure is null) request.SetAnswer(answer!);
            else request.Abandon(failure.Message);
            if (failure is SnapshotCorruptException or (DiskException and not FileUnavailableException)) Replica.Snapshots.Renew();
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
        LogIndex applied = Core.Applied;
        return Disk!.Repairs.Answer(question.Data) is { } read ? () => Reply(question, read(), applied, null, 0) : null;
    }

    private Func<RaftMessage>? PrepareChunk(RaftMessage question)
    {
        if (question.Offset == 0)
        {
            if (Core.Snapshot is not { } newest || newest.Index < question.Index
                || Replica.Snapshots.Find(newest.Index, null) is not { Files: not null } offered)
            {
                if (Core.Applied >= question.Index) Replica.Snapshots.Renew();
                return null;
            }

            _lent[question.From] = (offered, newest, 0);
        }

        if (!_lent.TryGetValue(question.From, out var loan) || Replica.Snapshots.Find(loan.File.Index, loan.File.Name) != loan.File)
            return null;
        _lent[question.From] = loan with { LastTick = Backoff.TickAfter(Node, Backoff.LastMs) };
        ISnapshotFiles files = loan.File.Files!.Retain();
        return () =>
        {
            using (files)
            {
                using SnapshotReader manifest = Node.Snapshots.Open(loan.File.Name, verify: question.Offset == 0);
                byte[] chunk = CheckpointTransfer.Read(loan.File.Name, manifest, files, question.Offset, Node.Options.SnapshotChunkBytes);
                return Reply(question, chunk, default, loan.Snapshot, CheckpointTransfer.LengthOf(manifest, files));
            }
        };
    }
}
