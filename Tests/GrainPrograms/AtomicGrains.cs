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
        bool hasCommitted = false;
        foreach (Statement next in script)
        {
            bool isChange = next.Verb is Verb.Change or Verb.TakeName or Verb.DropName or Verb.Grow or Verb.FanOut;
            if ((isChange || next.Verb is Verb.Write or Verb.Clear) && changes is [var first, ..] && first.State != next.State)
                await UpdateAsync(first.State);
            if (isChange) changes.Add(next);
            else if (next.Verb == Verb.Pause) await run.PauseAsync(actor);
            else if (next.Verb == Verb.Write) await UpdateAsync(next.State);
            else if (next.Verb is Verb.Throw or Verb.ChangeStateInside && changes.Count == 0) Throw(actor);
            else if (next.Verb is Verb.Throw or Verb.ChangeStateInside) await UpdateAsync(changes[0].State, next.Verb);
            else if (next.Verb == Verb.ChangeStateOutside) ChangeOutside(run, StateOf(next.State));
            else if (next.Verb == Verb.UpdateAgain && hasCommitted) await UpdateAgainAsync(run, actor, inbox!);
            else if (next.Verb == Verb.Read)
                await run.Model.RunAsync(actor, Verb.Read, next.State, () => StateOf(next.State).RefreshAsync());
            else if (next.Verb == Verb.Clear) await ClearAsync(next);
            hasCommitted |= next.Verb is Verb.Write or Verb.Clear;
            run.Model.CheckVisible(StateOf(next.State).State.Items);
        }

        if (changes.Count > 0) await UpdateAsync(changes[0].State);

        Task ClearAsync(Statement clear)
        {
            changes.Clear();
            int id = run.Model.Add(actor, clear.State, clear.Events, hasItem: false, usesReference: false);
            return run.Model.RunAsync(actor, Verb.Clear, clear.State,
                () => (inbox ?? StateOf(clear.State)).ClearAsync((_, outbox) => Send(run, actor, clear, id, outbox.Send)));
        }

        async Task UpdateAsync(int number, Verb? failure = null)
        {
            Statement[] own = [.. changes];
            int[] ids = [.. own.Select(change => run.Model.Add(actor, number, CountOf(change), hasItem: true, usesReference: false))];
            changes.Clear();
            Task update = run.Model.RunAsync(actor, Verb.Write, number, () => CommitAsync((ledger, outbox) =>
            {
                if (!StateOf(number).State.Items.SequenceEqual(ledger.Items) || (ledger.Items.Count > 0 && !StateOf(number).RecordExists))
                    run.Model.Fail(Model.InTurn, $"In the function of {actor}, State differs from the function's copy.");
                foreach ((Statement change, int id) in own.Zip(ids))
                {
                    Change(ledger, change.Verb, id);
                    Send(run, actor, change, id, outbox.Send);
                }

                if (failure == Verb.Throw) Throw(actor);
                if (failure == Verb.ChangeStateInside) StateOf(number).State.Items.Add($"c{ids[0]}");
            }));
            await update.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            bool takesName = own.LastOrDefault(static change => change.Verb is Verb.TakeName or Verb.DropName)?.Verb == Verb.TakeName;
            run.Model.CheckUpdate(ids, takesName, failure is not null, update.Exception?.InnerException);
            run.Model.CheckVisible(StateOf(number).State.Items);
            await update;

            async Task CommitAsync(Action<Ledger, IOutbox> function)
            {
                try
                {
                    await (inbox ?? StateOf(number)).UpdateAsync(function);
                }
                catch (InvalidOperationException e) when (e.Message.Contains("changed in the function", StringComparison.Ordinal))
                {
                    Throw(actor);
                }
            }
        }
    }

    // The handlers of odd events hide the error.
    private static async Task UpdateAgainAsync(Run run, Actor actor, IStateUpdater<Ledger> inbox)
    {
        run.ExpectDeadLetter("twice");
        try
        {
            await inbox.UpdateAsync(static (ledger, _) => ledger.Items.Clear());
        }
        catch (InvalidOperationException) when (actor.Input % 2 == 1)
        {
            run.Model.Note($"{actor} catches the refusal of its second update");
        }
    }

    private void ChangeOutside(Run run, IAtomicState<Ledger> state)
    {
        if (!run.ChecksEverywhere(GrainContext)) return;
        state.State.Name = "lost";
        try
        {
            state.ReplaceAsync(static (ledger, _) => ledger).Ignore();
            run.Model.Fail(Model.Noticed, "An update was accepted after a change of State.");
        }
        catch (InvalidOperationException)
        {
            if (state.State.Name == "lost") run.Model.Fail(Model.Noticed, "State still shows a change that is not committed.");
        }
    }

    private IAtomicState<Ledger> StateOf(int number) => number == 0 ? indexed : Owner!.Program.Expires ? expiring : deleting;
}

[GrainType(Type), ImplicitStreamSubscription(Type), ImplicitStreamSubscription(Type + World.Unheard)]
public sealed class PlainAtomicGrain(
    [AtomicState] IAtomicState<Ledger> a, [AtomicState("b", World.Deleting)] IAtomicState<Ledger> deleting,
    [AtomicState("c", World.Expiring)] IAtomicState<Ledger> expiring, [PersistentState("last")] IPersistentState<Ledger> last)
    : AtomicGrain(a, deleting, expiring, last)
{
    public const string Type = "plainatomic";
}

[GrainType(Type), ImplicitStreamSubscription(Type), ImplicitStreamSubscription(Type + World.Unheard), Reentrant]
public sealed class ReentrantAtomicGrain(
    [AtomicState] IAtomicState<Ledger> a, [AtomicState("b", World.Deleting)] IAtomicState<Ledger> deleting,
    [AtomicState("c", World.Expiring)] IAtomicState<Ledger> expiring, [PersistentState("last")] IPersistentState<Ledger> last)
    : AtomicGrain(a, deleting, expiring, last)
{
    public const string Type = "reentrantatomic";
}
