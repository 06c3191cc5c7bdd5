using System.Collections.Concurrent;

namespace Quorleans.Chaos;

/// <summary>
/// All clients append numbers to the same few grains, so two activations of a grain compete. Full lists give way to new ones.
/// </summary>
internal sealed class States(Api api, Log log) : Workload("states", log)
{
    private const int ListsAtOnce = 4, NumbersOfAList = 100;
    private readonly ConcurrentQueue<Append> _appends = [];
    private long _last;

    /// <summary>A request.</summary>
    /// <param name="Position">The position in the list that the response named; null if the outcome is unknown.</param>
    internal readonly record struct Append(long Number, int? Position);

    /// <summary>The list that gets a number.</summary>
    public static string KeyOf(long number) => $"{number / (ListsAtOnce * NumbersOfAList)}-{number % ListsAtOnce}";

    /// <summary>Each acknowledged number must be at its position. No number may be stored twice, or without a request.</summary>
    public static IEnumerable<string> Check(IReadOnlyCollection<Append> appends, Dictionary<string, long[]> stored)
    {
        foreach ((long number, int? position) in appends)
        {
            long[] list = stored.GetValueOrDefault(KeyOf(number), []);
            if (position is { } at && (at >= list.Length || list[at] != number))
                yield return $"{number} was acknowledged at position {at} of list {KeyOf(number)}, which is [{string.Join(' ', list)}]";
        }

        HashSet<long> sent = [.. appends.Select(static append => append.Number)];
        foreach ((string key, long[] list) in stored)
        {
            foreach (long number in list)
                if (KeyOf(number) != key || !sent.Remove(number)) yield return $"list {key} has {number} more often than it was sent";
        }
    }

    /// <inheritdoc/>
    public override async Task StepAsync(int client)
    {
        long number = Interlocked.Increment(ref _last);
        int? position = await api.TryAsync<int?>($"/lists/{KeyOf(number)}/{number}");
        _appends.Enqueue(new Append(number, position));
        if (position is not null) Acknowledge();
    }

    /// <inheritdoc/>
    public override async Task CheckAsync() => Report(Check(_appends, await api.AskAsync<Dictionary<string, long[]>>("/stored/list")));
}
