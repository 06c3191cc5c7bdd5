namespace Quorleans.Linearizability;

/// <summary>The number of changes that led to a configuration, the writes to try there, and the next of them.</summary>
internal record struct StoreChoices(int Changes, int[] Writes, int Cursor);

/// <summary>
/// The search for several connected keys, with a state of several registers and fewer shortcuts. It tries only pending writes that share keys with the blocked
/// operation, directly or through other pending operations. For example, a read may need one key's new value together with another's old one. All other writes
/// could be placed later. A value that an operation must still observe is not overwritten.
/// </summary>
internal sealed class StoreSearch : HistorySearch<(int Place, ulong Low, ulong High), StoreChoices>
{
    private readonly StoreProblem _problem;
    private readonly Stack<(int Key, RegisterState Old)> _changes = new();
    private readonly int[] _observersLeft;
    private readonly RegisterState[] _state;

    /// <param name="problem">The operations to explain.</param>
    /// <param name="budget">The maximum number of configurations in memory.</param>
    public StoreSearch(StoreProblem problem, long budget)
        : base(problem.Events, Array.ConvertAll(problem.Models, static model => model.IsRead), problem.Impossible, budget)
    {
        _problem = problem;
        _observersLeft = [.. problem.Observers];
        _state = new RegisterState[problem.Keys];
        Array.Fill(_state, RegisterState.Absent);
    }

    protected override (int Place, ulong Low, ulong High) Configuration()
    {
        ulong low = SetLow, high = SetHigh;
        for (int key = 0; key < _state.Length; key++)
        {
            RegisterState value = _state[key];
            low += Mix(value.First ^ Mix((ulong)key * 2 + 1) ^ (ulong)(uint)value.Length);
            high += Mix(value.Second ^ Mix((ulong)key * 2 + 2) ^ ((ulong)(uint)value.Length << 32));
        }

        return (Place, low, high);
    }

    protected override StoreChoices Choices(int blocked)
    {
        HashSet<int> keys = [.. _problem.Models[blocked].Keys];
        List<int> choices = [];
        if (!_problem.Models[blocked].IsRead) choices.Add(blocked);
        HashSet<int> readsTaken = [];
        for (bool grows = true; grows;)
        {
            grows = false;
            for (int read = Reads.First; read != KeyProblem.None; read = Reads.After(read))
            {
                if (readsTaken.Contains(read) || !_problem.Models[read].Keys.Overlaps(keys)) continue;
                readsTaken.Add(read);
                keys.UnionWith(_problem.Models[read].Keys);
                grows = true;
            }

            for (int write = Writes.First; write != KeyProblem.None; write = Writes.After(write))
            {
                if (choices.Contains(write) || !_problem.Models[write].Keys.Overlaps(keys)) continue;
                choices.Add(write);
                keys.UnionWith(_problem.Models[write].Keys);
                grows = true;
            }
        }

        return new StoreChoices(_changes.Count, [.. choices], 0);
    }

    protected override bool TryNext(ref StoreChoices choices, int blocked, out bool hasMore)
    {
        UndoChanges(choices.Changes);
        hasMore = false;
        while (choices.Cursor < choices.Writes.Length)
        {
            if (!TryApply(choices.Writes[choices.Cursor++], choices.Changes)) continue;
            hasMore = choices.Cursor < choices.Writes.Length;
            return true;
        }

        return false;
    }

    protected override bool Matches(int read) => _problem.Models[read].Run(_state, _changes, _problem.Texts);

    protected override void CountObservers(Change change, int operation, int sign)
    {
        if (change == Change.Called) return;
        foreach (int value in _problem.Sees[operation]) _observersLeft[value] -= sign;
    }

    private bool TryApply(int write, int changes)
    {
        foreach (int value in _problem.Sees[write]) _observersLeft[value]--;
        bool fits = _problem.Models[write].Run(_state, _changes, _problem.Texts, _problem.Appends) && LosesNothing(changes);
        foreach (int value in _problem.Sees[write]) _observersLeft[value]++;
        if (!fits)
        {
            UndoChanges(changes);
            return false;
        }

        Linearize(write);
        LinearizeMatchingReads();
        return true;
    }

    // A value is present only once: an operation that has not observed it before it is overwritten never can.
    private bool LosesNothing(int changes)
    {
        int left = _changes.Count - changes;
        foreach ((int key, RegisterState old) in _changes)
        {
            if (left-- == 0) break;
            if (_problem.ValueOf(key, old) is var value and >= 0 && _observersLeft[value] > 0) return false;
        }

        return true;
    }

    private void UndoChanges(int count)
    {
        while (_changes.Count > count)
        {
            (int key, RegisterState old) = _changes.Pop();
            _state[key] = old;
        }
    }
}
