namespace Quorleans.Linearizability;

/// <summary>
/// One operation of a history as comparisons and two lists of steps. A get is a transaction that reads one key; a
/// compare-and-set is one that compares it.
/// </summary>
internal sealed class StoreModel
{
    private readonly record struct Step(
        OperationKind Kind, int Key, RegisterState Value, (ulong First, ulong Second) Shift, bool IsTold, string Token, long Number, string? Output);

    private readonly bool? _ok;
    private readonly List<(int Key, RegisterState Value)> _compares = [];
    private readonly List<Step> _then = [];
    private readonly List<Step> _else = [];

    private StoreModel(bool? ok) => _ok = ok;

    /// <summary>The keys that it uses.</summary>
    public HashSet<int> Keys { get; } = [];

    /// <summary>The values that must be present before it, in any valid order.</summary>
    public List<(int Key, RegisterState Value)> Before { get; } = [];

    /// <summary>The values that it observed, as text.</summary>
    public List<string> Seen { get; } = [];

    /// <summary>The values with which it compared.</summary>
    public List<string> Expected { get; } = [];

    /// <summary>The values that it may have written.</summary>
    public List<string> Tokens { get; } = [];

    /// <summary>Whether it changes nothing.</summary>
    public bool IsRead { get; private set; }

    /// <summary>Whether it may remove a key.</summary>
    public bool Deletes { get; private set; }

    /// <summary>Whether its effect depends on the value itself, and not only on which write it comes from.</summary>
    public bool NeedsValues { get; private set; }

    /// <summary>Whether it found a value other than the expected one and does not report it.</summary>
    public bool IsLoose { get; private set; }

    public static StoreModel Of(Operation operation, Func<string, int> keyOf)
    {
        StoreModel model = new(operation.Ok);
        Transaction transaction = operation.Transaction ?? Single(operation);
        foreach (TransactionCompare compare in transaction.Compares)
        {
            int key = keyOf(compare.Key);
            model.Keys.Add(key);
            model._compares.Add((key, RegisterState.Of(compare.Value)));
            if (compare.Value is { } expected) model.Expected.Add(expected);
            if (operation.Ok == true) model.See(key, compare.Value);
        }

        model.AddBranch(model._then, transaction.Then, operation.Ok == true, keyOf);
        model.AddBranch(model._else, transaction.Else, operation.Ok == false, keyOf);
        bool mayThen = operation.Ok != false, mayElse = operation.Ok != true;
        model.IsRead = (!mayThen || Transaction.OnlyReads(transaction.Then)) && (!mayElse || Transaction.OnlyReads(transaction.Else));
        model.IsLoose |= operation.Ok == false && !model.TellsWhy();
        return model;
    }

    /// <summary>Executes the operation.</summary>
    /// <param name="state">The state by key. It is changed even if the results do not match.</param>
    /// <param name="changes">Receives the old values of changed keys.</param>
    /// <param name="texts">The texts of the values.</param>
    /// <param name="appends">The known order of writes, or null.</param>
    /// <returns>Whether the results match the observed ones.</returns>
    public bool Run(RegisterState[] state, Stack<(int Key, RegisterState Old)> changes, TextTable texts, ObservedAppends? appends = null)
    {
        bool holds = true;
        foreach ((int key, RegisterState value) in _compares) holds &= state[key] == value;
        if (_ok is { } ok && ok != holds) return false;
        foreach (Step step in holds ? _then : _else)
        {
            RegisterState old = state[step.Key];
            if (!Next(step, old, texts, out RegisterState next)) return false;
            // An operation whose condition was not met overwrites nothing.
            if (next == old) continue;
            if (appends?.Allows(old, step.Token, next) == false) return false;
            changes.Push((step.Key, old));
            state[step.Key] = next;
        }

        return true;
    }

    // OperationModels.Execute on states. The first kinds need only hashes, which is fast; EachKind_HasTheEffectOfItsModel compares them with their models.
    private static bool Next(in Step step, in RegisterState old, TextTable texts, out RegisterState next)
    {
        next = old;
        bool isAbsent = old == RegisterState.Absent;
        switch (step.Kind)
        {
            case OperationKind.Get:
                return !step.IsTold || old == step.Value;
            case OperationKind.GetAndDelete:
                next = RegisterState.Absent;
                return !step.IsTold || old == step.Value;
            case OperationKind.PutIfAbsent:
                if (isAbsent) next = step.Value;
                return !step.IsTold || isAbsent == (step.Output is not null);
            case OperationKind.Append:
                next = old == RegisterState.Unseen || step.Value == RegisterState.Unseen ? RegisterState.Unseen : old.Append(step.Value, step.Shift);
                texts.LearnSum(next, old, step.Token);
                return true;
            case OperationKind.Put or OperationKind.Delete:
                next = step.Value;
                return true;
            default:
                Effect effect = OperationModels.Execute(step.Kind, texts.Find(old), step.Token, step.Number);
                next = texts.Learn(effect.Next);
                return !effect.IsFailure && (!step.IsTold || effect.Recorded == step.Output);
        }
    }

    // Whether the result depends on the old value's text, and not only on its identity.
    private static bool UsesText(OperationKind kind) => kind > OperationKind.Txn && kind is not (OperationKind.PutIfAbsent or OperationKind.GetAndDelete);

    /// <summary>Merges unobserved values into one state, because their identity and order make no difference.</summary>
    /// <param name="seen">The values that an operation observed, or with which it compared.</param>
    public void MergeUnseen(HashSet<string> seen)
    {
        foreach (List<Step> branch in (ReadOnlySpan<List<Step>>)[_then, _else])
        {
            for (int i = 0; i < branch.Count; i++)
            {
                bool writes = branch[i].Kind is OperationKind.Put or OperationKind.Append or OperationKind.PutIfAbsent;
                if (writes && !seen.Contains(branch[i].Token)) branch[i] = branch[i] with { Value = RegisterState.Unseen };
            }
        }
    }

    private static Transaction Single(Operation o)
    {
        TransactionStep read = new(OperationKind.Get, o.Key, "", o.Output);
        return o.Kind switch
        {
            OperationKind.Get => new Transaction([], [read], []),
            OperationKind.Cas => new Transaction(
                [new TransactionCompare(o.Key, o.Expected)], [new TransactionStep(OperationKind.Put, o.Key, o.Value, null)],
                o.Ok == false && o.OutputReported ? [read] : []),
            _ => new Transaction([], [new TransactionStep(o.Kind, o.Key, o.Value, null)], []),
        };
    }

    private void AddBranch(List<Step> branch, IReadOnlyList<TransactionStep> steps, bool ran, Func<string, int> keyOf)
    {
        HashSet<int> written = [];
        foreach (TransactionStep step in steps)
        {
            int key = keyOf(step.Key);
            Keys.Add(key);
            bool reads = step.Kind is OperationKind.Get or OperationKind.GetAndDelete;
            RegisterState value = reads ? RegisterState.Of(step.Output) : step.Kind == OperationKind.Delete ? RegisterState.Absent : RegisterState.Of(step.Value);
            bool appends = step.Kind == OperationKind.Append;
            branch.Add(new Step(
                step.Kind, key, value, appends ? RegisterState.Shift(step.Value.Length) : default, ran, step.Value, step.Number, step.Output));
            if (reads && ran && written.Contains(key)) Seen.Add(step.Output ?? "");
            else if (reads && ran) See(key, step.Output);
            if (step.Kind == OperationKind.Get) continue;
            written.Add(key);
            NeedsValues |= UsesText(step.Kind);
            // It found a value and does not report it.
            IsLoose |= ran && step.Kind == OperationKind.PutIfAbsent && step.Output is null;
            Deletes |= step.Kind is OperationKind.Delete or OperationKind.GetAndDelete;
            bool writes = appends || step.Kind is OperationKind.Put or OperationKind.PutIfAbsent;
            if (writes && (ran || _ok is null)) Tokens.Add(step.Value);
        }
    }

    private void See(int key, string? value)
    {
        Before.Add((key, RegisterState.Of(value)));
        if (value is not null) Seen.Add(value);
    }

    // Whether a compared key was also read and had another value than the expected one, which explains the failed comparison.
    private bool TellsWhy()
    {
        foreach ((int key, RegisterState value) in _compares)
            foreach ((int seen, RegisterState found) in Before)
                if (seen == key && found != value) return true;
        return false;
    }
}
