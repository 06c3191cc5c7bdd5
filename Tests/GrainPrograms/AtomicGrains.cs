using Orleans.Concurrency;
using Orleans.Streams;
using Quorleans.Providers;

namespace Quorleans.GrainPrograms;

/// <summary>Runs scripts with <see cref="IAtomicState{TState}"/>. The changes up to a write or a throw are one update.</summary>
public abstract class AtomicGrain(
    IAtomicState<Ledger> indexed, IAtomicState<Ledger> deleting, IAtomicState<Ledger> expiring, IPersistentState<Ledger> last)
    : ProgramGrain(last)
{
    internal override Task ResumeAsync(StreamSubscriptionHandle<int> handle, StreamSequenceToken? token = null) =>
        StateOf(World.NumberOf(handle.StreamId) % 2).ResumeAsync(handle, HandleAsync, token);

    internal override Task SubscribeAsync(StreamId stream) =>
        StateOf(World.NumberOf(stream) % 2).SubscribeAsync(Stream<int>(stream), HandleAsync);

    private protected override async Task InterpretAsync(Run run, Actor actor, Statement[] script, IStateUpdater<Ledger>? inbox)
    {
        List<Statement> changes = [];
        foreach (Statement next in script)
        {
            bool isChange = next.Verb is Verb.Change or Verb.TakeName or Verb.DropName or Verb.Grow or Verb.FanOut;
            if ((isChange || next.Verb is Verb.Write or Verb.Clear) && changes is [var first, ..] && first.State != next.State)
                await UpdateAsync(first.State);
            if (isChange) changes.Add(next);
            else if (next.Verb == Verb.Pause) await run.PauseAsync(actor);
            else if (next.Verb == Verb.Write) await UpdateAsync(next.State);
            else if (next.Verb == Verb.Throw && changes.Count == 0) Throw(actor);
            else if (next.Verb == Verb.Throw) await UpdateAsync(changes[0].State, throws: true);
            else if (next.Verb == Verb.Read)
                await run.Model.RunAsync(actor, Verb.Read, next.State, () => StateOf(next.State).RefreshAsync());
            else if (next.Verb == Verb.Clear) await ClearAsync(next);
            run.Model.CheckVisible(StateOf(next.State).State.Items);
        }

        if (changes.Count > 0) await UpdateAsync(changes[0].State);

        Task ClearAsync(Statement clear)
        {
            changes.Clear();
            int id = run.Model.Add(actor, clear.State, clear.Events, hasItem: false, usesReference: false);
            return run.Model.RunAsync(actor, Verb.Clear, clear.State,
                () => (inbox ?? StateOf(clear.State)).ClearAsync((_, outbox) => Send(run, actor, clear, id, outbox.Add)));
        }

        async Task UpdateAsync(int number, bool throws = false)
        {
            Statement[] own = [.. changes];
            int[] ids = [.. own.Select(change => run.Model.Add(actor, number, CountOf(change), hasItem: true, usesReference: false))];
            changes.Clear();
            Task update = run.Model.RunAsync(actor, Verb.Write, number, () => (inbox ?? StateOf(number)).UpdateAsync((ledger, outbox) =>
            {
                foreach ((Statement change, int id) in own.Zip(ids))
                {
                    Change(ledger, change.Verb, id);
                    Send(run, actor, change, id, outbox.Add);
                }

                if (throws) Throw(actor);
            }));
            await update.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            bool takesName = own.LastOrDefault(static change => change.Verb is Verb.TakeName or Verb.DropName)?.Verb == Verb.TakeName;
            run.Model.CheckUpdate(ids, takesName, throws, update.Exception?.InnerException);
            run.Model.CheckVisible(StateOf(number).State.Items);
            await update;
        }
    }

    private IAtomicState<Ledger> StateOf(int number) => number == 0 ? indexed : Owner!.Program.Expires ? expiring : deleting;
}

[GrainType(Type), ImplicitStreamSubscription(Type)]
public sealed class PlainAtomicGrain(
    [AtomicState] IAtomicState<Ledger> a, [AtomicState("b", World.Deleting)] IAtomicState<Ledger> deleting,
    [AtomicState("c", World.Expiring)] IAtomicState<Ledger> expiring, [PersistentState("last")] IPersistentState<Ledger> last)
    : AtomicGrain(a, deleting, expiring, last)
{
    public const string Type = "plainatomic";
}

[GrainType(Type), ImplicitStreamSubscription(Type), Reentrant]
public sealed class ReentrantAtomicGrain(
    [AtomicState] IAtomicState<Ledger> a, [AtomicState("b", World.Deleting)] IAtomicState<Ledger> deleting,
    [AtomicState("c", World.Expiring)] IAtomicState<Ledger> expiring, [PersistentState("last")] IPersistentState<Ledger> last)
    : AtomicGrain(a, deleting, expiring, last)
{
    public const string Type = "reentrantatomic";
}
