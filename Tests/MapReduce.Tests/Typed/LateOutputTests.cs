using Quorleans.MapReduce.Engine;

namespace Quorleans.MapReduce.Tests;

/// <summary>Mappers and reducers that return before their work is done.</summary>
public sealed class LateOutputTests : IDisposable
{
    private readonly JobFolder _folder = new();
    private Task? _late;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void AsyncVoid_IsRefused_WhenTheJobIsDefined()
    {
        TypedJob<string, char, short> job = JobOf(new Steps());
        Assert.Matches("Awaiting.Map is async void.*IAsyncMapper", Refusal(job with { Mapper = static () => new Awaiting() }));
        Assert.Matches("Awaiting.Finish is async void.*GetResult", Refusal(job with { Reducer = static () => new Awaiting() }));

        static string Refusal(TypedJob<string, char, short> job) => Assert.Throws<NotSupportedException>(job.Define).Message;
    }

    [Fact]
    public void PairAfterItsCall_FailsTheTask_AlsoDuringALaterCall() =>
        AssertFails(new Steps { OnMap = context => RunDuringTheNextCall(() => context.Emit('k', 1)) });

    [Fact]
    public void WriteAfterItsCall_FailsTheTask() =>
        AssertFails(new Steps { OnReduce = context => RunDuringTheNextCall(() => context.Write('k', 1)) });

    [Fact]
    public void KeptContext_AndThreadsThatTheCallAwaits_KeepTheirOutput()
    {
        IMapContext<char, short>? first = null;
        Run(new Steps
        {
            OnMap = context =>
            {
                RunOnAnotherThread(() => (first ??= context).Emit('k', 1));
                RunOnAnotherThread(() => context.Emit('t', 1));
            },
        });
        Assert.Equal(["a 1", "b 1", "k 2", "t 2"], _folder.Lines);
    }

    [Fact]
    public void AsyncLambda_ThatOutlastsItsTask_CausesAWarning()
    {
        IReadOnlyDictionary<string, long> counters = Run(new Steps { OnMap = static async _ => await new TaskCompletionSource().Task });
        Assert.Matches("^warning: .*async void", Assert.Single(counters).Key);
    }

    [Fact]
    public void AsyncLambda_ThatStartsAfterAnAwait_CausesTheWarningToo()
    {
        Assert.Matches("async void", Assert.Single(Run(new Steps { OnMap = static _ => StartAsync().Wait() })).Key);

        static async Task StartAsync()
        {
            await Task.Yield();
            Array.ForEach([1], static async _ => await new TaskCompletionSource().Task);
        }
    }

    [Fact]
    public void AsyncLambda_ThatThrows_FailsTheTask()
    {
        Steps steps = new() { OnMap = static async _ => await Task.FromException(new IOException("no service")) };
        Assert.Matches("async void .* no service", Assert.Throws<MapReduceException>(() => Run(steps)).Message);
    }

    [Fact]
    public void ParallelOutputOfOneCall_IsComplete()
    {
        const int count = 50_000;
        Run(new Steps
        {
            OnMap = static context => Parallel.For(0, count, _ => context.Emit('k', 1)),
            OnReduce = static context => Parallel.For(0, count, _ => context.Write('w', 1)),
        });
        Assert.Equal(["a 1", "b 1", $"k {2 * count}", .. Enumerable.Repeat("w 1", 3 * count)], _folder.Lines.Order());
    }

    private static TypedJob<string, char, short> JobOf(Steps steps) => new() { Name = "late", Mapper = () => steps, Reducer = () => steps };

    private static void RunOnAnotherThread(ThreadStart work)
    {
        Thread thread = new(work);
        thread.Start();
        thread.Join();
    }

    private void RunDuringTheNextCall(Action work)
    {
        _late?.RunSynchronously();
        _late = new Task(work);
    }

    private void AssertFails(Steps steps) =>
        Assert.Matches("after its call had returned", Assert.Throws<MapReduceException>(() => Run(steps)).Message);

    private IReadOnlyDictionary<string, long> Run(Steps steps)
    {
        _folder.Add("input", "a\nb\n");
        return JobFolder.Run(_folder.Request(JobOf(steps).Define()) with { Reducers = 1 })[0].Counters;
    }

    private sealed class Steps : IMapper<string, char, short>, IReducer<char, short>
    {
        public Action<IMapContext<char, short>>? OnMap { get; init; }

        public Action<IReduceContext>? OnReduce { get; init; }

        public void Map(string record, IMapContext<char, short> context)
        {
            context.Emit(record[0], 1);
            OnMap?.Invoke(context);
        }

        public void Reduce(char key, IEnumerable<short> values, IReduceContext context)
        {
            context.Write(key, values.Count());
            OnReduce?.Invoke(context);
        }
    }

    private sealed class Awaiting : IMapper<object, char, short>, IReducer<char, short>
    {
        public async void Map(object record, IMapContext<char, short> context) => await Task.Yield();

        public void Reduce(char key, IEnumerable<short> values, IReduceContext context) => context.Write(key, 1);

        async void IReducer<char, short>.Finish(IReduceContext context) => await Task.Yield();
    }
}
