namespace Quorleans.Linearizability;

/// <summary>A configuration of <see cref="KeySearch"/>.</summary>
internal readonly record struct KeyConfiguration(int Place, ulong SetLow, ulong SetHigh, RegisterState State)
{
    public override int GetHashCode() => (int)((SetLow ^ State.First ^ ((ulong)Place * 0x9E37_79B9_7F4A_7C15)) >> 29);
}

/// <summary>The state of a configuration, and the next write to try.</summary>
internal record struct KeyChoices(int Cursor, int Writer, RegisterState State);

/// <summary>The search for one key.</summary>
internal sealed partial class KeySearch : HistorySearch<KeyConfiguration, KeyChoices>
{
    private const int NotStarted = -2;
    private readonly KeyProblem _problem;
    private readonly UniqueValues? _unique;
    private readonly int[] _observersLeft;
    private readonly int[] _observersPending;
    private int _writer = KeyProblem.None;
    private RegisterState _state = RegisterState.Absent;

    /// <param name="problem">The operations to explain.</param>
    /// <param name="budget">The maximum number of configurations in memory.</param>
    public KeySearch(KeyProblem problem, long budget)
        : base(problem.Events, Array.ConvertAll(problem.Operations, static operation => operation.IsRead), problem.Unique is { Impossible: true }, budget)
    {
        _problem = problem;
        _unique = problem.Unique;
        _observersPending = new int[problem.Operations.Length];
        _observersLeft = _unique is null ? new int[problem.Operations.Length] : [.. _unique.Observers];
    }

    protected override KeyConfiguration Configuration() => new(Place, SetLow, SetHigh, _state);

    protected override KeyChoices Choices(int blocked) => new(NotStarted, _writer, _state);

    protected override bool TryNext(ref KeyChoices choices, int blocked, out bool hasMore)
    {
        (_writer, _state) = (choices.Writer, choices.State);
        hasMore = false;
        while (choices.Cursor != KeyProblem.None)
        {
            int choice = choices.Cursor == NotStarted ? blocked : choices.Cursor;
            choices.Cursor = choices.Cursor == NotStarted ? Writes.First : Writes.After(choices.Cursor);
            if (choices.Cursor == blocked) choices.Cursor = Writes.After(blocked);
            if (choice == blocked ? _problem.Operations[blocked].IsRead : !IsUseful(choice, blocked)) continue;
            if (!MayApply(choice)) continue;
            hasMore = choices.Cursor != KeyProblem.None;
            Apply(choice);
            return true;
        }

        return false;
    }

    protected override void CountObservers(Change change, int operation, int sign)
    {
        if (!_problem.Operations[operation].IsRead || Observed(operation) is not (var writer and >= 0)) return;
        if (change == Change.Called)
        {
            _observersPending[writer] += sign;
            return;
        }

        _observersPending[writer] -= sign;
        _observersLeft[writer] -= sign;
    }

    private int Observed(int read) => _unique is null ? KeyProblem.None : _unique.Target[read];
}
