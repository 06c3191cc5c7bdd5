namespace Quorleans.Linearizability;

/// <summary>The operations of several connected keys in the form that the search needs.</summary>
internal sealed class StoreProblem
{
    private const char Terminator = ';';
    private readonly Dictionary<string, int> _keys = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _writers = new(StringComparer.Ordinal);
    private readonly Dictionary<(int Key, RegisterState Value), int> _values = [];

    private StoreProblem(List<Operation> operations)
    {
        Operations = [.. operations];
        int count = Operations.Length;
        Models = new StoreModel[count];
        Returns = new long[count];
        Sees = new int[count][];
        for (int i = 0; i < count; i++)
        {
            Operation o = Operations[i];
            Models[i] = StoreModel.Of(o, KeyOf);
            Returns[i] = o.Ok is null ? KeyProblem.Never : o.Return;
        }

        bool needsValues = Array.Exists(Models, static model => model.NeedsValues);
        Texts = new TextTable(needsValues);
        LearnTexts();
        bool unique = !needsValues && FindWriters();
        HashSet<string> seen = unique ? Tighten() : [];
        Appends = unique ? new ObservedAppends(Models, Terminator) : null;
        HashSet<int> loose = [];
        foreach (StoreModel model in Models)
            if (model.IsLoose) loose.UnionWith(model.Keys);
        for (int i = 0; i < count; i++)
        {
            Sees[i] = unique ? Observations(Models[i]) : [];
            if (unique) Models[i].MergeUnseen(seen);
            Impossible |= Returns[i] < Operations[i].Call;

            // An operation of unknown outcome need not have happened if no part of it was observed. Exceptions: an operation on the same keys observed a value and does not report it, or the operation deletes, which cannot be observed by value.
            if (unique && !Models[i].Tokens.Exists(seen.Contains) && Operations[i].Ok is null && !Models[i].Deletes && !loose.Overlaps(Models[i].Keys)) Dropped.Add(i);
        }

        Observers = new int[_values.Count];
        foreach (int[] values in Sees)
            foreach (int value in values) Observers[value]++;
        Events = Order();
    }

    public Operation[] Operations { get; }

    public StoreModel[] Models { get; }

    /// <summary>The texts of the values, if an operation needs them.</summary>
    public TextTable Texts { get; }

    /// <summary>The order of writes that the observed values reveal; null if values are not unique.</summary>
    public ObservedAppends? Appends { get; }

    /// <summary>The number of keys.</summary>
    public int Keys => _keys.Count;

    /// <summary>The latest time at which each operation took effect: its return, or an earlier observation of its effect.</summary>
    public long[] Returns { get; }

    /// <summary>For each operation, the values that must be present before it, as indices into <see cref="Observers"/>. Empty if values are not unique.</summary>
    public int[][] Sees { get; }

    /// <summary>For each value, the number of operations that must observe it.</summary>
    public int[] Observers { get; }

    /// <summary>Whether an effect was observed before its operation was called.</summary>
    public bool Impossible { get; private set; }

    /// <summary>Operations that need not have happened.</summary>
    public HashSet<int> Dropped { get; } = [];

    /// <summary>As <see cref="KeyProblem.Events"/>.</summary>
    public int[] Events { get; }

    public static StoreProblem Of(IReadOnlyList<Operation> operations)
    {
        List<Operation> telling = new(operations.Count);
        foreach (Operation operation in operations)
            if (!operation.SaysNothing) telling.Add(operation);
        return new StoreProblem(telling);
    }

    /// <summary>The index of a key's value in <see cref="Observers"/>, or none.</summary>
    public int ValueOf(int key, in RegisterState value) => _values.TryGetValue((key, value), out int number) ? number : KeyProblem.None;

    private int KeyOf(string key)
    {
        if (!_keys.TryGetValue(key, out int number)) _keys.Add(key, number = _keys.Count);
        return number;
    }

    private void LearnTexts()
    {
        foreach (Operation operation in Operations)
        {
            Texts.Learn(operation.Value);
            if (operation.Transaction is not { } transaction) continue;
            foreach (TransactionStep step in transaction.Then) Texts.Learn(step.Value);
            foreach (TransactionStep step in transaction.Else) Texts.Learn(step.Value);
        }
    }

    // As for one key: every value is written once and contains one ';', at its end.
    private bool FindWriters()
    {
        for (int i = 0; i < Models.Length; i++)
        {
            foreach (string token in Models[i].Tokens)
            {
                bool isToken = token.Length > 0 && token.IndexOf(Terminator, StringComparison.Ordinal) == token.Length - 1;
                if (!isToken || (!_writers.TryAdd(token, i) && _writers[token] != i)) return false;
            }
        }

        return true;
    }

    /// <summary>Tightens times: an operation that observed a value returned after all operations that created the value had taken effect.</summary>
    /// <returns>The written values that an operation observed, or with which it compared.</returns>
    private HashSet<string> Tighten()
    {
        HashSet<string> seen = new(StringComparer.Ordinal);
        for (int i = 0; i < Operations.Length; i++)
        {
            foreach (string text in Models[i].Seen)
            {
                if (!TryFindWriters(text, seen, Returns[i])) Impossible = true;
            }

            // Expected values matter even if they were not found.
            foreach (string text in Models[i].Expected) TryFindWriters(text, seen, KeyProblem.Never);
        }

        return seen;
    }

    private bool TryFindWriters(string text, HashSet<string> seen, long before)
    {
        for (int start = 0; start < text.Length;)
        {
            int end = text.IndexOf(Terminator, start) + 1;
            if (end == 0 || !_writers.TryGetValue(text[start..end], out int writer)) return false;
            seen.Add(text[start..end]);
            Returns[writer] = Math.Min(Returns[writer], before);
            start = end;
        }

        return true;
    }

    private int[] Observations(StoreModel model)
    {
        if (model.Before.Count == 0) return [];
        HashSet<int> values = [];
        foreach ((int key, RegisterState value) in model.Before)
        {
            // Absence can occur repeatedly, so it reveals nothing about time.
            if (value == RegisterState.Absent) continue;
            if (!_values.TryGetValue((key, value), out int number)) _values.Add((key, value), number = _values.Count);
            values.Add(number);
        }

        return [.. values];
    }

    private int[] Order()
    {
        List<(long Time, int Event)> order = new(2 * Operations.Length);
        for (int i = 0; i < Operations.Length; i++)
        {
            if (Dropped.Contains(i)) continue;
            order.Add((Operations[i].Call, i));
            if (Returns[i] != KeyProblem.Never) order.Add((Returns[i], ~i));
        }

        KeyProblem.Sort(order);
        int[] events = new int[order.Count];
        for (int i = 0; i < events.Length; i++) events[i] = order[i].Event;
        return events;
    }
}
