namespace Quorleans.Raft.Node;

// Linearizable reads, from a read index to the answer. The loop answers quick ones; other threads answer scans.
internal sealed partial class Replica
{
    private readonly Dictionary<long, Query> _queries = [];
    private readonly Queue<(LogIndex Index, Query Query)> _confirmed = new();

    private bool HasReadableQuery => _confirmed.TryPeek(out (LogIndex Index, Query Query) read) && read.Index <= Core.Applied;

    internal void Ask(Query query)
    {
        if (Core.Role != RaftRole.Leader && (!query.OnFollower || _node.DiskHealth.Hangs))
        {
            query.SetResult(Redirect());
            return;
        }

        if (TryRefuseAsBlocked(query)) return;
        if (IsConfirmedBy(query.Witness))
        {
            _taken++;
            _confirmed.Enqueue((Core.Commit, query));
            return;
        }

        long context = ++_context;
        _queries.Add(context, query);
        if (Core.RequestRead(context, query.IsUrgent))
        {
            _taken++;
            return;
        }

        _queries.Remove(context);
        RefuseAsBusy(query, Reads, "Too many reads are waiting.");
    }

    /// <summary>Answers a short read if nothing has to be awaited or refused. Otherwise it returns null, and has no effect.</summary>
    internal Outcome? TryAnswerAtOnce(ReadOnlyMemory<byte> payload, ReadWitness? witness)
    {
        if (Failure is not null || IsBlocked || Health.AcceptsLoss || DiskUse.IsPartial) return null;
        if (Core.Applied < Core.Commit || !(Core.LeadsAlone || IsConfirmedBy(witness) || Lease.IsHeld)) return null;
        if (Validate(payload, isQuery: true) is not null) return null;
        using IFetch? fetch = _disk?.Prefetch(payload, FetchPurpose.Query);
        if (fetch is not null) return null;
        Elapse();
        _taken++;
        return Answer(OutcomeStatus.Ok, _node.Options.Own(Machine.Query(payload)));
    }

    private bool IsConfirmedBy(ReadWitness? witness) =>
        witness?.Incarnation == Group.Incarnation && Core.IsConfirmedBy(witness.Member, witness.Term);

    // This must precede the write of a vote, so that no thread sees the old term once the vote can count.
    private void PublishWitness() => Witness = Core is { Role: RaftRole.Follower, Leader.IsNone: false, IsRemoved: false }
        ? new ReadWitness(Group.Incarnation, Self, Core.Term)
        : null;

    private void EndRead(ReadState read)
    {
        if (!_queries.Remove(read.Context, out Query? query)) return;
        if (read.Confirmed) _confirmed.Enqueue((read.Index, query));
        else query.SetResult(Answer(OutcomeStatus.NotLeader));
    }

    private void AnswerReads()
    {
        for (int i = 1; HasReadableQuery; i++)
        {
            Answer(_confirmed.Dequeue().Query);
            if (i % 16 == 0 && _node.IsTurnOver) return;
        }
    }

    private void Answer(Query query)
    {
        Outcome outcome = Answer(OutcomeStatus.Ok);
        try
        {
            if (Machine.Detach(query.Payload) is { } read) RunDetached(query, outcome, read);
            else if (!_coldReads.TryFetch(query))
                query.SetResult(outcome with { Result = _node.Options.Own(Machine.Query(query.Payload)) });
        }
        catch (Exception e)
        {
            query.SetResult(FailedRead(e, query.IsUrgent));
            if (e is InvariantViolationException) throw;
        }
    }

    private void RunDetached(Query query, Outcome outcome, Func<ReadOnlyMemory<byte>> read)
    {
        // The copy of a moving shard may read the disk although the current state does not.
        if (DiskUse.IsPartial || (DiskMeter.UsesFiles && query.IsUrgent)) _node.RunColdRead(() => Answer(query, outcome, read));
        else _node.RunRead(() => Answer(query, outcome, read));
    }

    /// <summary>Runs on another thread.</summary>
    private void Answer(Query query, Outcome outcome, Func<ReadOnlyMemory<byte>> read)
    {
        try
        {
            outcome = outcome with { Result = _node.Options.Own(read()) };
        }
        catch (Exception e)
        {
            outcome = FailedRead(e, query.IsUrgent);
        }

        query.SetResult(outcome);
    }

    private void AbandonReads(string reason)
    {
        while (_confirmed.TryDequeue(out (LogIndex Index, Query Query) read)) read.Query.Abandon(reason);
        foreach (Query query in _queries.Values) query.Abandon(reason);
        _queries.Clear();
    }
}
