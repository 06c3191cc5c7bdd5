using Quorleans.MapReduce.Engine;

namespace Quorleans.MapReduce.Tests.Typed;

/// <summary>Defines and runs typed jobs from functions.</summary>
internal static class Lambdas
{
    public static TypedJob<T, TKey, TValue> Job<T, TKey, TValue>(
        Func<T, (TKey, TValue)> map, Action<TKey, IEnumerable<TValue>, IReduceContext> reduce)
    {
        Steps<T, TKey, TValue> steps = new(map, reduce);
        return new TypedJob<T, TKey, TValue> { Name = "typed", Mapper = () => steps, Reducer = () => steps };
    }

    /// <summary>Runs a job on one file.</summary>
    public static JobResult Run(JobDefinition job, string input, string? format = null, int reducers = 1)
    {
        using JobFolder folder = new();
        folder.Add("input", input);
        JobRequest request = folder.Request(job) with { Format = format, Reducers = reducers };
        JobReport report = JobFolder.Run(request)[0];
        return new JobResult(folder.Lines, report.Counters);
    }

    private sealed class Steps<T, TKey, TValue>(Func<T, (TKey, TValue)> map, Action<TKey, IEnumerable<TValue>, IReduceContext> reduce)
        : IMapper<T, TKey, TValue>, IReducer<TKey, TValue>
    {
        public void Map(T record, IMapContext<TKey, TValue> context)
        {
            (TKey key, TValue value) = map(record);
            context.Emit(key, value);
        }

        public void Reduce(TKey key, IEnumerable<TValue> values, IReduceContext context) => reduce(key, values, context);
    }
}
