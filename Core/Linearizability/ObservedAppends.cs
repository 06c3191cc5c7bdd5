namespace Quorleans.Linearizability;

/// <summary>
/// The order of writes that observed values reveal, if each token is written once. Example: a read of "a;b;c;" shows that the write of
/// b resulted in "a;b;", and that only the write of c followed that value. Without this, n concurrent appends have n! orders to search.
/// </summary>
internal sealed class ObservedAppends
{
    private readonly Dictionary<string, RegisterState> _results = new(StringComparer.Ordinal);
    private readonly Dictionary<RegisterState, RegisterState> _successors = [];

    /// <param name="models">The operations. No two of them write the same token.</param>
    /// <param name="terminator">The last character of each token.</param>
    public ObservedAppends(StoreModel[] models, char terminator)
    {
        // One operation may write a token several times, with different results.
        HashSet<string> written = new(StringComparer.Ordinal), repeated = new(StringComparer.Ordinal), seen = new(StringComparer.Ordinal);
        foreach (StoreModel model in models)
            foreach (string token in model.Tokens)
                if (!written.Add(token)) repeated.Add(token);
        foreach (StoreModel model in models)
            foreach (string text in model.Seen)
                if (seen.Add(text)) Learn(text, terminator, repeated);
    }

    /// <summary>Whether a write may change a value like this.</summary>
    public bool Allows(in RegisterState old, string token, in RegisterState next) =>
        (!_successors.TryGetValue(old, out RegisterState successor) || successor == next)
        && (next == RegisterState.Absent || !_results.TryGetValue(token, out RegisterState result) || result == next);

    private void Learn(string text, char terminator, HashSet<string> repeated)
    {
        RegisterState before = RegisterState.Absent;
        for (int start = 0, end; (end = text.IndexOf(terminator, start) + 1) > 0; start = end)
        {
            string token = text[start..end];
            if (repeated.Contains(token)) return;
            RegisterState after = before.Append(RegisterState.Of(token), RegisterState.Shift(token.Length));
            if (_results.TryAdd(token, after) && start > 0) _successors.TryAdd(before, after);
            before = after;
        }
    }
}
