namespace Quorleans.Chaos;

/// <summary>
/// Each client changes the team and the mail of its own member, and queries both indexes after each acknowledged change. Mails are unique
/// and scarce, so the clients compete for them.
/// </summary>
internal sealed class Indexes(Api api, int clients, Log log) : Workload("indexes", log)
{
    private static readonly Member Empty = new(0, null, null);
    private readonly string[] _teams = [.. Enumerable.Range(0, 4).Select(static i => $"team-{i}")];
    private readonly string[] _mails = [.. Enumerable.Range(0, 2 * clients).Select(static i => $"mail-{i}")];

    // For each client: the last acknowledged state, and the later ones with an unknown outcome.
    private readonly List<Member>[] _possible = [.. Enumerable.Range(0, clients).Select(static _ => new List<Member> { Empty })];
    private long _last;

    /// <summary>A member's state. The grain refuses a change whose number is not higher than that of its state.</summary>
    internal sealed record Member(long Number, string? Team, string? Mail);

    private sealed record Changed(Member? Previous, bool IsRefused);

    /// <summary>A member must have its last acknowledged state, or a later one with an unknown outcome.</summary>
    public static IEnumerable<string> CheckState(string key, Member found, IReadOnlyList<Member> possible) =>
        possible.Contains(found) ? [] : [$"{key} has the state {found}, but must have one of: {string.Join(", ", possible)}"];

    /// <summary>
    /// The results of queries must name a member once under each of its values, and under no other. It must have its mail alone.
    /// </summary>
    /// <param name="found">The members by the values that were queried.</param>
    public static IEnumerable<string> CheckEntries(string key, Member member, Dictionary<string, string[]> found)
    {
        foreach ((string value, string[] keys) in found)
        {
            int entries = keys.Count(other => other == key), expected = value == member.Team || value == member.Mail ? 1 : 0;
            if (entries != expected) yield return $"{key} has the state {member}, and {entries} entries under {value}";
            else if (value == member.Mail && keys.Length > 1) yield return $"the unique {value} belongs to {string.Join(" and ", keys)}";
        }
    }

    /// <inheritdoc/>
    public override async Task StepAsync(int client)
    {
        string key = KeyOf(client);
        List<Member> possible = _possible[client];
        Member next = new(Interlocked.Increment(ref _last), Pick(_teams), Pick(_mails));
        Changed? changed = await api.TryAsync<Changed>($"/members/change/{key}", next);
        if (changed is null) possible.Add(next);
        if (changed?.Previous is not { } previous) return;
        Acknowledge();
        Report(CheckState(key, previous, possible));
        possible.Clear();
        possible.Add(next);
        string[] values = [.. new[] { previous.Team, previous.Mail, next.Team, next.Mail }.OfType<string>().Distinct()];
        if (await api.TryAsync<Dictionary<string, string[]>>("/members/find", values) is { } found) Report(CheckEntries(key, next, found));
    }

    /// <inheritdoc/>
    public override async Task CheckAsync()
    {
        Dictionary<string, Member> stored = await ReadAsync(), before;
        Dictionary<string, string[]> found;
        // A request with an unknown outcome may still arrive between the reads.
        do
        {
            before = stored;
            found = await api.AskAsync<Dictionary<string, string[]>>("/members/find", _teams.Concat(_mails));
            stored = await ReadAsync();
        }
        while (stored.Except(before).Any());

        for (int client = 0; client < _possible.Length; client++)
        {
            Member member = stored.GetValueOrDefault(KeyOf(client), Empty);
            Report([.. CheckState(KeyOf(client), member, _possible[client]), .. CheckEntries(KeyOf(client), member, found)]);
        }

        // Queries do not show a claim that a failed write has left on a unique value. A further member takes each free mail.
        foreach (string mail in _mails.Where(mail => !_possible.Any(states => states.Exists(member => member.Mail == mail))))
        {
            Changed? changed = null;
            await api.WaitAsync(async () =>
                (changed = await api.TryAsync<Changed>("/members/change/spare", new Member(++_last, null, mail))) is not null);
            if (changed is not { IsRefused: false }) Report([$"nobody has {mail}, but it cannot be taken"]);
        }
    }

    private static string KeyOf(int client) => $"member-{client}";

    // Sometimes no value.
    private static string? Pick(string[] values) => values.ElementAtOrDefault(Random.Shared.Next(values.Length + 1));

    private Task<Dictionary<string, Member>> ReadAsync() => api.AskAsync<Dictionary<string, Member>>("/members/stored");
}
