using Orleans.Concurrency;
using Orleans.Runtime.Placement;
using Orleans.Streams;
using Orleans.Streams.Core;
using Quorleans.Providers;

namespace Quorleans.GrainPrograms;

/// <summary>The state of all programs.</summary>
[GenerateSerializer]
public sealed class Ledger
{
    [Id(0)] public List<string> Items { get; set; } = [];

    [Id(1)] public string? Name { get; set; }

    [Id(2)] public string? Padding { get; set; }

    /// <summary>Makes the state large enough for patches.</summary>
    [Id(3)] public string? Notes { get; set; }

    /// <summary>Makes each serialization differ.</summary>
    public long Age => DateTime.UtcNow.Ticks - Items.Count;
}

/// <summary>An event that a program sends. A negative change stands for the last event of its stream.</summary>
[GenerateSerializer]
public sealed record Output([property: Id(0)] string Run, [property: Id(1)] int Change, [property: Id(2)] int Index)
{
    [Id(3)] public byte[]? Padding { get; init; }

    /// <summary>The time of a timed event.</summary>
    [Id(4)] public DateTimeOffset? At { get; init; }
}

public interface IProgramGrain : IGrainWithStringKey
{
    Task Run(int work);

    [AlwaysInterleave]
    Task Interleave(int work);
}

/// <summary>Runs the scripts of the <see cref="Run"/> that has its key, with the public API alone.</summary>
public abstract class ProgramGrain(IPersistentState<Ledger> last)
    : Grain, IProgramGrain, IStreamSubscriptionObserver, IGrainMigrationParticipant
{
    private const string Moved = "moved";
    private bool _hasMigrated;
    private int _life;

    /// <summary>A state that no script uses. It sends the events that end a program.</summary>
    internal IPersistentState<Ledger> Last => last;

    private protected Run? Owner => GrainPrograms.Run.Find(this.GetPrimaryKeyString());

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _life = Owner?.Activate(GrainContext, _hasMigrated) ?? 0;
        return Task.CompletedTask;
    }

    public Task Run(int work) => Owner?.Work(work)(this) ?? Task.CompletedTask;

    public Task Interleave(int work) => Run(work);

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        Owner is null || handleFactory.StreamId.GetNamespace()!.EndsWith(World.Unheard, StringComparison.Ordinal)
            ? Task.CompletedTask
            : ResumeAsync(handleFactory.Create<int>());

    public void OnDehydrate(IDehydrationContext dehydrationContext) => dehydrationContext.TryAddValue(Moved, true);

    public void OnRehydrate(IRehydrationContext rehydrationContext) => rehydrationContext.TryGetValue(Moved, out _hasMigrated);

    internal abstract Task ResumeAsync(StreamSubscriptionHandle<int> handle, StreamSequenceToken? token = null);

    internal abstract Task SubscribeAsync(StreamId stream);

    internal IAsyncStream<T> Stream<T>(StreamId stream, string provider = World.Events) =>
        this.GetStreamProvider(provider).GetStream<T>(stream);

    internal Task HandleAsync(int input, IStateUpdater<Ledger>? inbox) =>
        Owner?.Handler(input) is var (actor, script) ? ExecuteAsync(actor, script, inbox) : Task.CompletedTask;

    internal Task StartTimer(Func<Task> tick)
    {
        this.RegisterGrainTimer(tick, new() { DueTime = TimeSpan.Zero, Period = Timeout.InfiniteTimeSpan, Interleave = true });
        return Task.CompletedTask;
    }

    internal Task Leave(SiloAddress? target)
    {
        if (target is null)
        {
            DeactivateOnIdle();
            return Task.CompletedTask;
        }

        RequestContext.Set(IPlacementDirector.PlacementHintKey, target);
        MigrateOnIdle();
        return Task.CompletedTask;
    }

    internal async Task ExecuteAsync(Actor actor, Statement[] script, IStateUpdater<Ledger>? inbox = null)
    {
        Run run = Owner!;
        actor.Life = _life;
        run.Begin(actor);
        try
        {
            await InterpretAsync(run, actor, script, inbox);
            run.End(actor, null);
        }
        catch (Exception e)
        {
            run.End(actor, e);
            throw;
        }
    }

    private protected abstract Task InterpretAsync(Run run, Actor actor, Statement[] script, IStateUpdater<Ledger>? inbox);

    private protected static int CountOf(Statement change) => change.Verb == Verb.FanOut ? World.WideStreams : change.Events;

    private protected void Send(Run run, Actor actor, Statement change, int id, Action<IAsyncStream<Output>, Output> add)
    {
        string provider = change.Verb == Verb.FanOut ? World.Wide : World.Events;
        try
        {
            for (int i = 0; i < CountOf(change); i++)
            {
                DateTimeOffset? at = run.Program.HasTimedEvents ? TimedEvents.ChooseTime(id + i) : null;
                Output output = new(run.Key, id, i) { Padding = new byte[actor.EventBytes], At = at };
                add(Stream<Output>(run.OutputOf(provider, i), provider), output);
            }
        }
        catch (Exception e)
        {
            run.Model.CheckError(e);
            throw;
        }
    }

    private protected static void Throw(Actor actor)
    {
        actor.HasThrown = true;
        throw new InvalidDataException("The script throws.");
    }

    private protected static void Change(Ledger ledger, Verb verb, int change)
    {
        ledger.Items.Add($"c{change}");
        if (verb is Verb.TakeName or Verb.DropName) ledger.Name = verb == Verb.TakeName ? World.TakenName : null;
        if (change % 4 == 1) ledger.Notes ??= new string('n', 2500);
        if (verb == Verb.Grow) ledger.Padding = new string('x', ledger.Padding is null ? 1_100_000 : 1_000_000);
    }
}

/// <summary>Reports each delivery of the programs' events. It has no inbox.</summary>
[ImplicitStreamSubscription(World.Outputs)]
public sealed class SinkGrain : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<Output>().ResumeAsync((item, token) =>
    {
        Run.Find(item.Run)?.Receive(item, token!.SequenceNumber);
        return Task.CompletedTask;
    });
}
