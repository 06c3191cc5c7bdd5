namespace Quorleans.Linearizability;

/// <summary>The register, and the steps that unique values exclude.</summary>
internal sealed partial class KeySearch
{
    protected override bool Matches(int read)
    {
        Operation operation = _problem.Operations[read];
        bool equal = _state == _problem.Compared[read];
        if (operation.Kind == OperationKind.Get) return equal;
        return operation.OutputReported ? equal && operation.Output != operation.Expected : !equal;
    }

    // An unobserved write can be placed directly before the next overwrite, unless a failed compare-and-set with an unreported value may need it elsewhere.
    private bool Prunes => _unique is not null && !_problem.Loose;

    private bool IsUnseen(int write) =>
        Prunes && !_unique!.Seen[write] && (_problem.Operations[write].Kind is OperationKind.Put or OperationKind.Append);

    // Whether a write other than the blocked operation can unblock it.
    private bool IsUseful(int write, int blocked)
    {
        OperationKind kind = _problem.Operations[write].Kind;

        // Deletes are interchangeable: take the one with the earliest deadline first.
        if (kind == OperationKind.Delete) return IsFirstDelete(write);
        if (!Prunes) return true;
        if (IsUnseen(write)) return false;

        // Any other value would still be there when the blocked operation must take effect. Or the write is complete, and Absorb places it before an overwrite.
        if (kind != OperationKind.Put) return true;
        int target = _unique!.Target[blocked];
        return target >= 0 && _unique.Root[target] == write;
    }

    private bool IsFirstDelete(int delete)
    {
        for (int other = Writes.First; other != KeyProblem.None; other = Writes.After(other))
        {
            if (_problem.Operations[other].Kind != OperationKind.Delete || other == delete) continue;
            int order = _problem.Returns[other].CompareTo(_problem.Returns[delete]);
            if (order < 0 || (order == 0 && other < delete)) return false;
        }

        return true;
    }

    private bool MayApply(int write)
    {
        if (_problem.Operations[write].Kind == OperationKind.Cas && _state != _problem.Compared[write]) return false;
        if (_unique is null) return true;
        if (_writer >= 0)
        {
            if (_observersLeft[_writer] > 0) return false;
            if (_unique.Next[_writer] is var next and >= 0 && next != write) return false;
        }

        return _problem.Operations[write].Kind != OperationKind.Append || _unique.MayFollow(write, _writer, _state.Length == RegisterState.Absent.Length);
    }

    private void Apply(int write)
    {
        bool overwrites = _problem.Operations[write].Kind is OperationKind.Put or OperationKind.Delete || IsUnseen(write);
        if (Prunes && overwrites) Absorb(write);
        Step(write);
    }

    // Unobserved puts, or only the operation that waits now, can always be placed directly before an overwrite.
    private void Absorb(int except)
    {
        for (int write = Writes.First; write != KeyProblem.None;)
        {
            bool fits = write != except && (IsUnseen(write) || (_problem.Operations[write].Kind == OperationKind.Put && IsComplete(write)));
            if (!fits)
            {
                write = Writes.After(write);
                continue;
            }

            for (int step = write; step != KeyProblem.None; step = _unique!.Next[step]) Step(step);
            write = Writes.First;
        }
    }

    private bool IsComplete(int put)
    {
        for (int write = put; write != KeyProblem.None; write = _unique!.Next[write])
        {
            if (!Writes.Contains(write) || _observersLeft[write] != _observersPending[write]) return false;
        }

        return true;
    }

    private void Step(int write)
    {
        Linearize(write);
        _writer = _problem.Operations[write].Kind == OperationKind.Delete ? KeyProblem.None : write;
        if (IsUnseen(write)) _state = RegisterState.Unseen;
        else if (_problem.Operations[write].Kind == OperationKind.Append) _state = _state.Append(_problem.Written[write], _problem.Shifts[write]);
        else _state = _problem.Written[write];
        LinearizeMatchingReads();
    }
}
