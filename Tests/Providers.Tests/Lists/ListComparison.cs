using System.Text;
using Quorleans.Providers.Tests.Indexes;

namespace Quorleans.Providers.Tests.Lists;

[GenerateSerializer]
public sealed record ListedRow<T>(int Number, string? Tenant, T Value, int Rank);

/// <summary>Stores random rows with values of one type, and compares random queries with LINQ. Some rows are pending.</summary>
internal sealed class ListComparison<T>(Application application, Random random, T[] values)
{
    private const int Rows = 24, Ranks = 3;
    private readonly string?[] _tenants = [null, "", "a", "a 1"];
    private readonly ListedRow<T>?[] _rows = new ListedRow<T>?[Rows];
    private readonly Comparer<object?> _order = Comparer<object?>.Create(Compare);
    private int _compared;

    /// <summary>The number of queries of each index.</summary>
    public int Queries { get; init; } = 8;

    public async Task RunAsync()
    {
        // Each round has both directions of the type: one in a tuple, and one alone.
        bool isDescending = random.Next(2) == 0;
        GrainIndex<ListedRow<T>, (string?, T, int)> tuples =
            new("tuples", "row", "state", static row => [(row.Tenant, row.Value, row.Rank)]) { IsDescending = isDescending };
        GrainIndex<ListedRow<T>, T> singles = new("singles", "row", "state", static row => [row.Value]) { IsDescending = !isDescending };

        await WriteAsync(application.Start(), Rows);
        var silo = await application.ReadyAsync(tuples, singles);
        await WriteAsync(silo, Rows / 3);
        await WriteAsync(application.Start(), random.Next(2) * 3);

        ListedRow<T>[] all = [.. _rows.OfType<ListedRow<T>>()];
        ListedRow<T>[] byTuple = Sort(all, tuples, static row => row.Tenant, static row => row.Value, static row => row.Rank);
        ListedRow<T>[] byValue = Sort(all.Where(static row => row.Value is not null), singles, static row => row.Value);
        await CompareAsync(silo.States, new(tuples.Query(), byTuple));
        await CompareAsync(silo.States, new(singles.Query(), byValue));
        for (int i = 0; i < Queries; i++)
        {
            await CompareAsync(silo.States, ChooseOfTuples(tuples, byTuple));
            await CompareAsync(silo.States, ChooseOfSingles(singles, byValue));
        }

        Assert.NotEqual(0, _compared);

        // This removes the indexes, which would fill the catalog in a long run.
        await silo.States.RebuildIndexAsync(tuples);
        await silo.States.RebuildIndexAsync(singles);
    }

    private static int Compare(object? left, object? right)
    {
        if (left is not (string or GrainId) || right is null) return Comparer<object>.Default.Compare(left, right);
        return Encoding.UTF8.GetBytes(left.ToString()!).AsSpan().SequenceCompareTo(Encoding.UTF8.GetBytes(right.ToString()!));
    }

    private static GrainId IdOf(int number) => GrainId.Create("row", $"r{number:D2}");

    private Task WriteAsync(Indexes.Silo silo, int count)
    {
        int[] numbers = [.. Enumerable.Range(0, Rows)];
        random.Shuffle(numbers);
        foreach (int number in numbers[..count])
            _rows[number] = random.Next(10) == 0 ? null : new(number, random.Pick(_tenants), random.Pick(values), random.Next(Ranks));
        return Task.WhenAll(numbers[..count].Select(async number =>
        {
            GrainState<ListedRow<T>> state = new();
            await silo.Storage.ReadStateAsync("state", IdOf(number), state);
            state.State = _rows[number]!;
            if (_rows[number] is null) await silo.Storage.ClearStateAsync("state", IdOf(number), state);
            else await silo.Storage.WriteStateAsync("state", IdOf(number), state);
        }));
    }

    // The sort is stable, so equal values stay in the order of their grains.
    private ListedRow<T>[] Sort(IEnumerable<ListedRow<T>> rows, GrainIndex index, params Func<ListedRow<T>, object?>[] parts)
    {
        IOrderedEnumerable<ListedRow<T>> sorted = rows.OrderBy(static _ => 0);
        foreach (Func<ListedRow<T>, object?> part in parts) sorted = sorted.CreateOrderedEnumerable(part, _order, index.IsDescending);
        return [.. sorted];
    }

    private Case ChooseOfTuples(GrainIndex<ListedRow<T>, (string?, T, int)> index, ListedRow<T>[] sorted)
    {
        ListedRow<T> sample = random.Pick(sorted);
        var ofTenant = index.Query().With(sample.Tenant);
        var ofValue = ofTenant.With(sample.Value);
        IEnumerable<ListedRow<T>> withTenant = sorted.Where(row => row.Tenant == sample.Tenant);
        IEnumerable<ListedRow<T>> withValue = withTenant.Where(row => Compare(row.Value, sample.Value) == 0);
        return random.Next(8) switch
        {
            0 => Narrow(index.Query(), sorted, static row => row.Tenant, _tenants),
            1 => new(ofTenant, withTenant),
            2 => new(ofValue, withValue),
            3 => new(ofValue.WithRange(new() { From = sample.Rank }), withValue.Where(row => row.Rank >= sample.Rank)),
            4 => new(ofValue.With(sample.Rank), withValue.Where(row => row.Rank == sample.Rank)),
            _ => Narrow(ofTenant, withTenant, static row => row.Value, values),
        };
    }

    private Case ChooseOfSingles(GrainIndex<ListedRow<T>, T> index, ListedRow<T>[] sorted)
    {
        T value = random.Pick(values);
        if (value is null || random.Next(3) > 0) return Narrow(index.Query(), sorted, static row => row.Value, values);
        return new(index.Query().With(value), sorted.Where(row => Compare(row.Value, value) == 0));
    }

    private Case Narrow<TPart, TNext>(
        GrainQuery<ListedRow<T>, TPart, TNext> query, IEnumerable<ListedRow<T>> rows, Func<ListedRow<T>, TPart> part, TPart[] choices)
    {
        if (query is GrainQuery<ListedRow<T>, string?, TNext> ofTexts && Bound() is string text)
        {
            string prefix = string.Concat(text.EnumerateRunes().Take(random.Next(4)));
            rows = rows.Where(row => part(row) is string own && own.StartsWith(prefix, StringComparison.Ordinal));
            return new(ofTexts.WithPrefix(prefix), rows);
        }

        GrainIndexRange<TPart> range = new() { From = Bound(), To = Bound(), Through = Bound() };
        if (range.From is not null) rows = rows.Where(row => Compare(part(row), range.From) >= 0);
        if (range.To is not null) rows = rows.Where(row => part(row) is { } own && Compare(own, range.To) < 0);
        if (range.Through is not null) rows = rows.Where(row => part(row) is { } own && Compare(own, range.Through) <= 0);
        return new(query.WithRange(range), rows);

        TPart? Bound() => random.Next(2) == 0 ? random.Pick(choices) : default;
    }

    private async Task CompareAsync(GrainStates states, Case chosen)
    {
        long atMost = random.Pick([2, long.MaxValue, long.MaxValue]);
        Assert.Equal(Math.Min(chosen.Expected.Count(), atMost), await states.CountAsync(chosen.Query, atMost));

        GrainPageOptions<ListedRow<T>> options = new()
        {
            Limit = random.Pick([1, 2, 5, 100]), Skip = random.Pick([0, 0, 1, 4]), MaxRejected = random.Pick([1, 3, 1_000]),
            Where = random.Next(3) == 0 ? static row => row.Number % 2 == 0 : null,
        };
        ListedRow<T>[] expected = [.. chosen.Expected.Where(options.Where ?? (static _ => true)).Skip(options.Skip)];
        List<StoredState<ListedRow<T>>> found = await states.WalkAsync(chosen.Query, options);
        Assert.Equal(expected, found.Select(static stored => stored.State));
        Assert.All(found, static stored => Assert.Equal(IdOf(stored.State.Number), stored.GrainId));
        _compared += found.Count;
    }

    private sealed record Case(GrainQuery<ListedRow<T>> Query, IEnumerable<ListedRow<T>> Expected);
}
