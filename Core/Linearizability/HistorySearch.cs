namespace Quorleans.Linearizability;

/// <summary>
/// The search of Wing and Gong with Lowe's just-in-time linearization, depth first. An operation must be linearized before it returns. At the return of an
/// operation that is not linearized yet, the search linearizes it or another pending write. Reads change nothing and are linearized as soon as they match.
/// A configuration (position, set of operations linearized before their return, state) is searched only once.
/// </summary>
/// <typeparam name="TConfiguration">Identifies a configuration.</typeparam>
/// <typeparam name="TChoices">A configuration's state, and the writes that were not tried there yet.</typeparam>
internal abstract class HistorySearch<TConfiguration, TChoices>
    where TConfiguration : struct
    where TChoices : struct
{
    /// <summary>A step of the search, which can be undone.</summary>
    protected enum Change
    {
        Called,
        Linearized,
    }

    private struct Frame
    {
        public int Place, Trail;
        public ulong SetLow, SetHigh;
        public TChoices Choices;
    }

    private readonly int[] _events;
    private readonly bool[] _isRead;
    private readonly bool _isImpossible;
    private readonly long _budget;
    private readonly HashSet<TConfiguration> _seen = [];
    private readonly Stack<Frame> _frames = new();
    private readonly List<(Change Change, int Operation)> _trail = [];
    private readonly bool[] _linearized;

    /// <param name="events">The calls and returns in their order: an operation's number, or its complement for the return.</param>
    /// <param name="isRead">For each operation, whether it changes nothing.</param>
    /// <param name="isImpossible">Whether it is known that no order explains the operations.</param>
    /// <param name="budget">The maximum number of configurations in memory.</param>
    protected HistorySearch(int[] events, bool[] isRead, bool isImpossible, long budget)
    {
        (_events, _isRead, _isImpossible, _budget) = (events, isRead, isImpossible, budget);
        _linearized = new bool[isRead.Length];
        Writes = new PendingList(isRead.Length);
        Reads = new PendingList(isRead.Length);
    }

    /// <summary>The number of configurations in memory.</summary>
    public long Configurations => _seen.Count;

    protected PendingList Writes { get; }

    protected PendingList Reads { get; }

    protected int Place { get; private set; }

    /// <summary>The first half of a hash of the operations that were linearized and have not returned.</summary>
    protected ulong SetLow { get; private set; }

    /// <summary>The second half.</summary>
    protected ulong SetHigh { get; private set; }

    /// <summary>The operations in the order that explains them; missing ones did not happen.</summary>
    public List<int> Order()
    {
        List<int> order = [];
        foreach ((Change change, int operation) in _trail)
        {
            if (change == Change.Linearized) order.Add(operation);
        }

        return order;
    }

    public Verdict Run()
    {
        if (_isImpossible) return Verdict.NotLinearizable;
        while (Place < _events.Length)
        {
            int next = _events[Place];
            if (next >= 0)
            {
                Call(next);
                Place++;
            }
            else if (_linearized[~next])
            {
                Toggle(~next);
                Place++;
            }
            else
            {
                if (_seen.Add(Configuration()))
                {
                    if (_seen.Count > _budget) return Verdict.GaveUp;
                    _frames.Push(new Frame { Place = Place, Trail = _trail.Count, SetLow = SetLow, SetHigh = SetHigh, Choices = Choices(~next) });
                }

                if (!Advance()) return Verdict.NotLinearizable;
            }
        }

        return Verdict.Linearizable;
    }

    protected abstract TConfiguration Configuration();

    /// <summary>The choices at the return of an operation that is not linearized yet.</summary>
    protected abstract TChoices Choices(int blocked);

    /// <summary>Restores a configuration's state, and linearizes the next write that can unblock an operation.</summary>
    /// <param name="choices">The configuration's choices; afterwards those that are left.</param>
    /// <param name="blocked">The operation that is about to return.</param>
    /// <param name="hasMore">Whether choices are left.</param>
    /// <returns>False if there was no such write.</returns>
    protected abstract bool TryNext(ref TChoices choices, int blocked, out bool hasMore);

    /// <summary>Whether a read returned the current state.</summary>
    protected abstract bool Matches(int read);

    /// <summary>Updates the numbers of operations that still have to observe a value.</summary>
    /// <param name="change">The step of the search.</param>
    /// <param name="operation">Its operation.</param>
    /// <param name="sign">1, or -1 to undo the step.</param>
    protected abstract void CountObservers(Change change, int operation, int sign);

    protected void Linearize(int operation)
    {
        ListOf(operation).Remove(operation);
        _linearized[operation] = true;
        Toggle(operation);
        _trail.Add((Change.Linearized, operation));
        CountObservers(Change.Linearized, operation, 1);
    }

    protected void LinearizeMatchingReads()
    {
        for (int read = Reads.First; read != KeyProblem.None;)
        {
            int after = Reads.After(read);
            if (Matches(read)) Linearize(read);
            read = after;
        }
    }

    protected static ulong Mix(ulong value) => new SplitMix64(value).Next();

    private PendingList ListOf(int operation) => _isRead[operation] ? Reads : Writes;

    private void Call(int operation)
    {
        ListOf(operation).Add(operation);
        _trail.Add((Change.Called, operation));
        CountObservers(Change.Called, operation, 1);
        if (_isRead[operation] && Matches(operation)) Linearize(operation);
    }

    // Takes the next choice of the innermost frame that has one left.
    private bool Advance()
    {
        while (_frames.TryPop(out Frame frame))
        {
            Undo(frame);
            if (!TryNext(ref frame.Choices, ~_events[Place], out bool hasMore)) continue;
            if (hasMore) _frames.Push(frame);
            return true;
        }

        return false;
    }

    private void Undo(in Frame frame)
    {
        for (int i = _trail.Count - 1; i >= frame.Trail; i--)
        {
            (Change change, int operation) = _trail[i];
            if (change == Change.Called)
            {
                ListOf(operation).Remove(operation);
            }
            else
            {
                ListOf(operation).Restore(operation);
                _linearized[operation] = false;
            }

            CountObservers(change, operation, -1);
        }

        _trail.RemoveRange(frame.Trail, _trail.Count - frame.Trail);
        (Place, SetLow, SetHigh) = (frame.Place, frame.SetLow, frame.SetHigh);
    }

    // The hash of a set is the exclusive or of a fixed random number for each member (Zobrist).
    private void Toggle(int operation)
    {
        SetLow ^= Mix((ulong)operation * 2 + 1);
        SetHigh ^= Mix((ulong)operation * 2 + 2);
    }
}
