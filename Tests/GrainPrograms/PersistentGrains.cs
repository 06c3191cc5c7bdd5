using Orleans.Concurrency;
using Orleans.Streams;
using Quorleans.Providers;

namespace Quorleans.GrainPrograms;

/// <summary>Runs scripts with the outbox and inbox of <see cref="IPersistentState{TState}"/>.</summary>
public abstract class PersistentGrain(
    IPersistentState<Ledger> indexed, IPersistentState<Ledger> deleting, IPersistentState<Ledger> expiring, IPersistentState<Ledger> last)
    : ProgramGrain(last)
{
    private readonly bool[] _hasMail = new bool[2];

    internal override Task ResumeAsync(StreamSubscriptionHandle<int> handle, StreamSequenceToken? token = null) =>
        handle.ResumeWithInboxAsync(WithMail(World.NumberOf(handle.StreamId) % 2), input => HandleAsync(input, null), token);

    internal override Task SubscribeAsync(StreamId stream) =>
        Stream<int>(stream).SubscribeWithInboxAsync(WithMail(World.NumberOf(stream) % 2), input => HandleAsync(input, null));

    private protected override async Task InterpretAsync(Run run, Actor actor, Statement[] script, IStateUpdater<Ledger>? inbox)
    {
        Ledger?[] kept = new Ledger?[2];
        foreach (Statement next in script)
        {
            (Verb verb, int number, int events) = next;
            IPersistentState<Ledger> state = StateOf(number);
            if (verb == Verb.Pause) await run.PauseAsync(actor);
            else if (verb == Verb.Keep) kept[number] = state.State;
            else if (verb == Verb.Peek) _ = state.State.Items.Count;
            else if (verb == Verb.Write) await run.Model.RunAsync(actor, verb, number, state.WriteStateAsync, isOrleans: !_hasMail[number]);
            else if (verb == Verb.Throw) Throw(actor);
            else if (verb is Verb.Read or Verb.Clear)
            {
                kept[number] = null;
                if (events > 0) Send(run, actor, next, run.Model.Add(actor, number, events, hasItem: false, false), Add);
                await run.Model.RunAsync(actor, verb, number, verb == Verb.Read ? state.ReadStateAsync : state.ClearStateAsync);
            }
            else
            {
                int change = run.Model.Add(actor, number, CountOf(next), hasItem: true, usesReference: kept[number] is not null);
                Change(kept[number] ?? state.State, verb, change);
                Send(run, actor, next, change, Add);
            }

            void Add(IAsyncStream<Output> stream, Output output) => WithMail(number).Send(stream, output);
        }
    }

    private IPersistentState<Ledger> WithMail(int number)
    {
        _hasMail[number] = true;
        return StateOf(number);
    }

    private IPersistentState<Ledger> StateOf(int number) => number == 0 ? indexed : Owner!.Program.Expires ? expiring : deleting;
}

[GrainType(Type), ImplicitStreamSubscription(Type)]
public sealed class PlainGrain(
    [PersistentState("a")] IPersistentState<Ledger> indexed, [PersistentState("b", World.Deleting)] IPersistentState<Ledger> deleting,
    [PersistentState("c", World.Expiring)] IPersistentState<Ledger> expiring, [PersistentState("last")] IPersistentState<Ledger> last)
    : PersistentGrain(indexed, deleting, expiring, last)
{
    public const string Type = "plain";
}

[GrainType(Type), ImplicitStreamSubscription(Type), Reentrant]
public sealed class ReentrantGrain(
    [PersistentState("a")] IPersistentState<Ledger> indexed, [PersistentState("b", World.Deleting)] IPersistentState<Ledger> deleting,
    [PersistentState("c", World.Expiring)] IPersistentState<Ledger> expiring, [PersistentState("last")] IPersistentState<Ledger> last)
    : PersistentGrain(indexed, deleting, expiring, last)
{
    public const string Type = "reentrant";
}
