using System.Collections;
using System.Globalization;
using System.Runtime.CompilerServices;
using Quorleans.MapReduce;

namespace Quorleans.TestApplications;

/// <summary>The base of generated applications. Each writes its groups in full, and knows from LINQ what they must be.</summary>
public abstract class GroupingJob : IMapReduceApplication
{
    private JobDefinition? _job;

    /// <summary>The lines of the output, in any order.</summary>
    public IReadOnlyList<string> Expected { get; private set; } = [];

    /// <inheritdoc/>
    public IReadOnlyList<JobDefinition> Define(JobArguments arguments) => [_job!];

    /// <summary>Defines the job, and computes its output from the objects that the input files stand for.</summary>
    protected void Group<T, TKey, TValue>(T[] records, Func<T, TKey> key, Func<T, TValue> value, bool combines)
    {
        Expected =
        [
            .. records.GroupBy(key, value).Select(static group =>
                FormattableString.Invariant($"{Show(group.Key)} ({group.Count() / 2.0}, {Show(group)})")),
        ];
        if (!combines)
        {
            Steps<T, TKey, TValue> plain = new(key, value, static values => values.Cast<object?>());
            _job = plain.Job.Define();
            return;
        }

        Steps<T, TKey, List<TValue>> lists = new(key, record => [value(record)], static all => all.SelectMany(Enumerable.Cast<object?>));
        _job = (lists.Job with { Combiner = static () => new Concatenation<TKey, TValue>() }).Define();
    }

    // Shows every difference between values, also between equal ones: the scale of a decimal, the zone of a time, the sign of zero.
    private static string Show(object? value) => value switch
    {
        null => "null",
        string or char => $"'{Uri.EscapeDataString(value.ToString()!)}'",
        DateTime or DateTimeOffset or TimeOnly => ((IFormattable)value).ToString("O", CultureInfo.InvariantCulture),
        IFormattable or bool => Convert.ToString(value, CultureInfo.InvariantCulture)!,
        IEnumerable items => $"[{string.Join(',', items.Cast<object?>().Select(Show))}]",
        ITuple tuple => Show(Enumerable.Range(0, tuple.Length).Select(i => tuple[i])),
        _ => Show(value.GetType().GetProperties().OrderBy(static p => p.Name, StringComparer.Ordinal).Select(p => p.GetValue(value))),
    };

    private sealed class Steps<T, TKey, TValue>(
        Func<T, TKey> keyOf, Func<T, TValue> valueOf, Func<IEnumerable<TValue>, IEnumerable<object?>> flatten)
        : IMapper<T, TKey, TValue>, IReducer<TKey, TValue>
    {
        public TypedJob<T, TKey, TValue> Job => new() { Name = "groups", Mapper = () => this, Reducer = () => this };

        public void Map(T record, IMapContext<TKey, TValue> context) => context.Emit(keyOf(record), valueOf(record));

        public void Finish(IMapContext<TKey, TValue> context) =>
            context.Count($"place {CultureInfo.CurrentCulture.Name} {TimeZoneInfo.Local.Id}");

        public void Reduce(TKey key, IEnumerable<TValue> values, IReduceContext context)
        {
            object?[] all = [.. flatten(values)];
            context.Write(Show(key), (all.Length / 2.0, Show(all)));
        }
    }

    private sealed class Concatenation<TKey, TValue> : ICombiner<TKey, List<TValue>>
    {
        public List<TValue> Combine(TKey key, IEnumerable<List<TValue>> values) => [.. values.SelectMany(static list => list)];
    }
}
