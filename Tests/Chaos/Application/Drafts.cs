namespace Quorleans.Chaos;

/// <summary>Before a graceful stop of all, new grains get a change that they write only in <c>OnDeactivateAsync</c>.</summary>
internal sealed class Drafts(Api api, Log log) : Workload("deactivations", log)
{
    private const int OfAStop = 30;
    private readonly List<Draft> _expected = [];
    private int _stops;

    /// <summary>An acknowledged change.</summary>
    internal sealed record Draft(string Key, long Number);

    /// <inheritdoc/>
    public override bool HasClients => false;

    /// <summary>Each change must be stored.</summary>
    public static IEnumerable<string> Check(IEnumerable<Draft> drafts, Dictionary<string, long[]> stored) =>
        from draft in drafts
        where !stored.GetValueOrDefault(draft.Key, []).SequenceEqual([draft.Number])
        select $"the write of {draft.Key} in OnDeactivateAsync is not stored";

    /// <summary>Changes new grains, and then stops all processes.</summary>
    /// <param name="stopAll">Returns whether all processes have stopped gracefully. An evicted one deactivates no grain.</param>
    /// <returns>Whether the changes must be stored.</returns>
    public async Task<bool> EditBeforeAsync(Func<Task<bool>> stopAll)
    {
        _stops++;
        Draft[] drafts = [.. Enumerable.Range(0, OfAStop).Select(number => new Draft($"stop-{_stops}-draft-{number}", number))];
        bool[] isEdited = await Task.WhenAll(drafts.Select(draft => api.TryAsync($"/drafts/{draft.Key}/{draft.Number}")));
        if (!await stopAll()) return false;
        foreach (Draft draft in drafts.Where((_, i) => isEdited[i]))
        {
            _expected.Add(draft);
            Acknowledge();
        }

        return true;
    }

    /// <inheritdoc/>
    public override Task StepAsync(int client) => throw new NotSupportedException();

    /// <inheritdoc/>
    public override async Task CheckAsync() => Report(Check(_expected, await api.AskAsync<Dictionary<string, long[]>>("/stored/draft")));
}
