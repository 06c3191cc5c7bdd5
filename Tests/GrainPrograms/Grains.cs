using Orleans.Concurrency;
using Orleans.Runtime.Placement;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Quorleans.GrainPrograms;

/// <summary>The state of all programs.</summary>
[GenerateSerializer]
public sealed class Ledger
{
    [Id(0)] public List<string> Items { get; set; } = [];

    [Id(1)] public string? Name { get; set; }

    [Id(2)] public string? Padding { get; set; }
}

/// <summary>An event that a program sends. A negative change stands for the last event of its stream.</summary>
[GenerateSerializer]
public sealed record Output([property: Id(0)] string Run, [property: Id(1)] int Change, [property: Id(2)] int Index)
{
    [Id(3)] public byte[]? Padding { get; init; }
}

public interface IProgramGrain : IGrainWithStringKey
{
    Task Run(int work);

    [AlwaysInterleave]
    Task Interleave(int work);
}

/// <summary>Runs the scripts of the <see cref="Run"/> that has its key, with the public API alone.</summary>
public abstract class ProgramGrain(
    IPersistentState<Ledger> indexed, IPersistentState<Ledger> deleting, IPersistentState<Ledger> expiring, IPersistentState<Ledger> last)
    : Grain, IProgramGrain, IStreamSubscriptionObserver, IGrainMigrationParticipant
{
    private const string Moved = "moved";
    private bool _hasMigrated;
    private int _life;

    /// <summary>A state that no script uses. It sends the events that end a program.</summary>
    internal IPersistentState<Ledger> Last => last;

    private Run? Owner => GrainPrograms.Run.Find(this.GetPrimaryKeyString());

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _life = Owner?.Activate(GrainContext, _hasMigrated) ?? 0;
        return Task.CompletedTask;
    }

    public Task Run(int work) => Owner?.Work(work)(this) ?? Task.CompletedTask;

    public Task Interleave(int work) => Run(work);

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => Owner is null
        ? Task.CompletedTask
        : handleFactory.Create<int>().ResumeWithInboxAsync(StateOf(World.NumberOf(handleFactory.StreamId) % 2), HandleAsync);

    public void OnDehydrate(IDehydrationContext dehydrationContext) => dehydrationContext.TryAddValue(Moved, true);

    public void OnRehydrate(IRehydrationContext rehydrationContext) => rehydrationContext.TryGetValue(Moved, out _hasMigrated);

    internal IPersistentState<Ledger> StateOf(int number) => number == 0 ? indexed : Owner!.Program.Expires ? expiring : deleting;

    internal IAsyncStream<T> Stream<T>(StreamId stream, string provider = World.Events) =>
        this.GetStreamProvider(provider).GetStream<T>(stream);

    internal Task HandleAsync(int input) => Owner?.Handler(input) is var (actor, script) ? ExecuteAsync(actor, script) : Task.CompletedTask;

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

    internal async Task ExecuteAsync(Actor actor, Statement[] script, int eventBytes = 0)
    {
        Run run = Owner!;
        Ledger?[] kept = new Ledger?[2];
        actor.Life = _life;
        run.Begin(actor);
        try
        {
            foreach ((Verb verb, int number, int events) in script)
            {
                IPersistentState<Ledger> state = StateOf(number);
                if (verb == Verb.Pause) await run.PauseAsync(actor);
                else if (verb == Verb.Keep) kept[number] = state.State;
                else if (verb == Verb.Peek) _ = state.State.Items.Count;
                else if (verb == Verb.Write) await run.Model.RunAsync(actor, verb, number, state.WriteStateAsync);
                else if (verb == Verb.Throw) Throw(actor);
                else if (verb is Verb.Read or Verb.Clear)
                {
                    kept[number] = null;
                    if (events > 0) Send(state, run.Model.Add(actor, number, events, hasItem: false, false), events, World.Events);
                    await run.Model.RunAsync(actor, verb, number, verb == Verb.Read ? state.ReadStateAsync : state.ClearStateAsync);
                }
                else
                {
                    (int count, string provider) = verb == Verb.FanOut ? (World.WideStreams, World.Wide) : (events, World.Events);
                    int change = run.Model.Add(actor, number, count, hasItem: true, usesReference: kept[number] is not null);
                    Change(kept[number] ?? state.State, verb, change);
                    Send(state, change, count, provider);
                }
            }

            run.End(actor, null);
        }
        catch (Exception e)
        {
            run.End(actor, e);
            throw;
        }

        void Send(IPersistentState<Ledger> state, int change, int count, string provider)
        {
            for (int index = 0; index < count; index++)
            {
                Output output = new(run.Key, change, index) { Padding = new byte[eventBytes] };
                try
                {
                    state.AddToOutbox(Stream<Output>(run.OutputOf(provider, index), provider), output);
                }
                catch (Exception e)
                {
                    run.Model.CheckError(e);
                    throw;
                }
            }
        }
    }

    private static void Throw(Actor actor)
    {
        actor.HasThrown = true;
        throw new InvalidDataException("The script throws.");
    }

    private static void Change(Ledger ledger, Verb verb, int change)
    {
        ledger.Items.Add($"c{change}");
        if (verb is Verb.TakeName or Verb.DropName) ledger.Name = verb == Verb.TakeName ? World.TakenName : null;
        if (verb == Verb.Grow) ledger.Padding = new string('x', ledger.Padding is null ? 1_100_000 : 1_000_000);
    }
}

[GrainType(Type), ImplicitStreamSubscription(Type)]
public sealed class PlainGrain(
    [PersistentState("a")] IPersistentState<Ledger> indexed, [PersistentState("b", World.Deleting)] IPersistentState<Ledger> deleting,
    [PersistentState("c", World.Expiring)] IPersistentState<Ledger> expiring, [PersistentState("last")] IPersistentState<Ledger> last)
    : ProgramGrain(indexed, deleting, expiring, last)
{
    public const string Type = "plain";
}

[GrainType(Type), ImplicitStreamSubscription(Type), Reentrant]
public sealed class ReentrantGrain(
    [PersistentState("a")] IPersistentState<Ledger> indexed, [PersistentState("b", World.Deleting)] IPersistentState<Ledger> deleting,
    [PersistentState("c", World.Expiring)] IPersistentState<Ledger> expiring, [PersistentState("last")] IPersistentState<Ledger> last)
    : ProgramGrain(indexed, deleting, expiring, last)
{
    public const string Type = "reentrant";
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
