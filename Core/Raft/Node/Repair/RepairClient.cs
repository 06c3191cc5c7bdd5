namespace Quorleans.Raft.Node;

/// <summary>Sends one <see cref="MessageKind.Repair"/> at a time to some members, and collects their answers.</summary>
internal sealed class RepairClient(RaftCore core, IPeerSender peers, TurnClock clock)
{
    private readonly List<MemberId> _awaited = [];
    private List<RaftMessage> _answers = [];
    private Action<List<RaftMessage>>? _sequel;
    private long _sequence, _lastTick;

    /// <summary>Calls the sequel with the answers that have arrived in time. Members that refuse give none.</summary>
    internal void Ask(
        MemberId[] members, int timeoutMs, (byte[] Data, LogIndex Index, long Offset) question, Action<List<RaftMessage>> sequel)
    {
        (_answers, _sequel, _sequence, _lastTick) = ([], sequel, _sequence + 1, clock.TickAfter(timeoutMs));
        _awaited.AddRange(members);
        foreach (MemberId member in members)
        {
            peers.Send(new RaftMessage
            {
                Kind = MessageKind.Repair, From = core.Self, To = member, Term = core.Term, Sequence = _sequence,
                Data = question.Data, Index = question.Index, Offset = question.Offset,
            });
        }

        Tick();
    }

    internal void OnAnswered(MemberId member, long sequence, RaftMessage? answer)
    {
        if (sequence != _sequence || !_awaited.Remove(member)) return;
        if (answer is not null) _answers.Add(answer);
        Tick();
    }

    internal void Tick()
    {
        if (_sequel is not { } sequel || (_awaited.Count > 0 && clock.Ticks < _lastTick)) return;
        _awaited.Clear();
        (List<RaftMessage> answers, _answers, _sequel) = (_answers, [], null);
        sequel(answers);
    }
}
