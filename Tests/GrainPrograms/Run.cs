using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Providers;
using Quorleans.Providers.Streams;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.GrainPrograms;

/// <summary>
/// Runs one program with a grain of its own. Each step begins when the grain has come to rest, so a seed repeats its order.
/// </summary>
internal sealed class Run
{
    private const int LastInput = -1;
    private static readonly ConcurrentDictionary<string, Run> Running = [];
    private static int s_runs;
    private readonly World _world;
    private readonly IProgramGrain _grain;
    private readonly Lock _lock = new();
    private readonly List<Func<ProgramGrain, Task>> _work = [];
    private readonly List<Input> _inputs = [];
    private readonly List<TaskCompletionSource> _paused = [];
    private readonly HashSet<int> _used = [], _subscribed = [];
    private readonly HashSet<(string Provider, int Index)> _outputs = [];
    private readonly ConcurrentDictionary<int, StreamSequenceToken> _firstTokens = [];
    private readonly ConcurrentDictionary<object, bool> _ended = [];
    private readonly ConcurrentQueue<string> _deadLetters = [];
    private IGrainContext? _context;
    private Task _control = Task.CompletedTask;
    private int _calls, _open, _deliveries, _delivered, _repeats, _streams = GrainProgram.Streams;
    private bool _isEnding;
    private volatile bool _wasSlow;

    private Run(World world, GrainProgram program)
    {
        (_world, Program, Model) = (world, program, new Model(program));
        Store = new StoreGate(Model);
        _grain = world.Services.GetRequiredService<IGrainFactory>().GetGrain<IProgramGrain>(GrainId.Create(Type, Key));
    }

    /// <summary>The time without progress after which a program is stuck. One that fails in a loop gets four times as long.</summary>
    public static TimeSpan Deadline { get; set; } = TimeSpan.FromMinutes(1);

    public string Key { get; } = $"p{Interlocked.Increment(ref s_runs)}";

    public GrainProgram Program { get; }

    public Model Model { get; }

    public StoreGate Store { get; }

    /// <summary>The clock of the writes that wait for a handler.</summary>
    public FakeTimeProvider Time { get; } = new();

    private string Type => World.Types[(Program.IsAtomic ? 2 : 0) + (Program.IsReentrant ? 1 : 0)];

    private StreamAdapter Events => (StreamAdapter)_world.Services.GetRequiredKeyedService<IQueueAdapterFactory>(World.Events);

    private StreamId Unheard => StreamId.Create(Type + World.Unheard, Key);

    public static Run? Find(string key) => Running.GetValueOrDefault(key);

    /// <summary>Runs a program, and returns its model with the verdict.</summary>
    public static async Task<Model> ExecuteAsync(World world, GrainProgram program)
    {
        Run run = new(world, program);
        Running[run.Key] = run;
        try
        {
            await run.CallAsync(static _ => Task.CompletedTask);
            foreach (Step step in program.Steps.TakeWhile(_ => run.Model.Violation is null)) await run.TakeAsync(step);
            await run.FinishAsync();
            return run.Model;
        }
        catch (TimeoutException e)
        {
            run.Model.Fail(Model.Moves, e.Message);
            return run.Model;
        }
        finally
        {
            run.Release();
            Running.TryRemove(run.Key, out _);
            run._context?.Deactivate(new DeactivationReason(DeactivationReasonCode.ApplicationRequested, "The program has ended."));
        }
    }

    public int Activate(IGrainContext context, bool hasMigrated)
    {
        _context = context;
        return Model.Activate(hasMigrated);
    }

    /// <summary>Whether a grain is on the silo that checks its states as in Development.</summary>
    public bool ChecksEverywhere(IGrainContext grain) => _world.Silos[0].Equals(grain.Address.SiloAddress);

    /// <summary>Records that one more event must be set aside, with these words in its reason.</summary>
    public void ExpectDeadLetter(string words) => _deadLetters.Enqueue(words);

    public Func<ProgramGrain, Task> Work(int number)
    {
        lock (_lock) return _work[number];
    }

    /// <summary>The next attempt of an event's handler.</summary>
    public (Actor Actor, Statement[] Script)? Handler(int number)
    {
        lock (_lock)
        {
            if (number < 0)
            {
                if (_ended.TryAdd(LastInput - number, true)) Model.Note($"stream {LastInput - number} has ended");
                return null;
            }

            Input input = _inputs[number];
            if (input.FailsUntilTheEnd && !_isEnding) throw new InvalidDataException("The first event of a crowd fails.");
            Statement[] script = input.Scripts[Math.Min(input.Attempts++, input.Scripts.Length - 1)];
            return (new Actor($"event {number}, attempt {input.Attempts}", number), script);
        }
    }

    public void Begin(Actor actor)
    {
        Interlocked.Increment(ref _open);
        Model.Begin(actor);
    }

    public void End(Actor actor, Exception? error)
    {
        Model.End(actor, error);
        Interlocked.Decrement(ref _open);
    }

    public Task PauseAsync(Actor actor)
    {
        Model.Note($"{actor} pauses");
        TaskCompletionSource resumed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock)
        {
            if (_isEnding) resumed.SetResult();
            else _paused.Add(resumed);
        }

        return resumed.Task;
    }

    public StreamId OutputOf(string provider, int index)
    {
        lock (_lock) _outputs.Add((provider, index));
        return StreamId.Create(World.Outputs, $"{provider}{index}");
    }

    public void Receive(Output output, long sequence)
    {
        if (output.At > DateTimeOffset.UtcNow) Model.Fail(Model.NotEarly, $"An event of c{output.Change} has arrived before its time.");
        if (output.Change >= 0) Model.Receive(output.Change, output.Index, sequence);
        else if (_ended.TryAdd((output.Change, output.Index), true)) Model.Note("an output has ended");
    }

    /// <summary>Passes a delivery from the queue's reader to the grain.</summary>
    public async Task DeliverAsync(IOutgoingGrainCallContext call)
    {
        IBatchContainer batch = (IBatchContainer)call.Request.GetArgument(2)!;
        _firstTokens.TryAdd(World.NumberOf(batch.StreamId), batch.SequenceToken);
        Interlocked.Increment(ref _deliveries);
        try
        {
            await call.Invoke();
        }
        finally
        {
            if (Interlocked.Increment(ref _delivered) == Volatile.Read(ref _deliveries)) _wasSlow = false;
        }

        if (Interlocked.Exchange(ref _repeats, 0) == 0) return;
        Model.Note("the response to a delivery is lost");
        _context!.Deactivate(new DeactivationReason(DeactivationReasonCode.ApplicationRequested, "The event is repeated."));
        throw new TimeoutException("The response is lost.");
    }

    private StreamId InputOf(int stream) => stream == 0 ? StreamId.Create(Type, Key) : StreamId.Create("in", $"{Key}/{stream}");

    private async Task TakeAsync(Step step)
    {
        Model.Note($"-- {step}");
        switch (step.Kind)
        {
            case StepKind.Call or StepKind.Interleave or StepKind.Timer:
                Actor actor = new($"call {++_calls}", null);
                Func<ProgramGrain, Task> run = grain => grain.ExecuteAsync(actor, step.Scripts[0]);
                Start(step.Kind == StepKind.Timer ? grain => grain.StartTimer(() => run(grain)) : run, step.Kind != StepKind.Call);
                break;
            case StepKind.Storm:
                foreach (Actor caller in Enumerable.Range(0, 100).Select(_ => new Actor($"call {++_calls}", null) { EventBytes = 8 << 10 }))
                    Start(grain => grain.ExecuteAsync(caller, [new(Verb.Change, 0, 1), new(Verb.Write)]), interleaves: true);
                break;
            case StepKind.Send:
                int deliveries = Volatile.Read(ref _deliveries);
                await SendAsync(step.Number, new Input(step.Scripts));
                bool arrives = (step.Number == 0 || _subscribed.Contains(step.Number)) && Volatile.Read(ref _open) == 0;
                for (int i = 0; arrives && i < 100 && Volatile.Read(ref _deliveries) == deliveries; i++) await Task.Delay(2);
                break;
            case StepKind.SendOtherType or StepKind.SendWithoutHandler:
                bool hasHandler = step.Kind == StepKind.SendOtherType;
                ExpectDeadLetter(hasHandler ? "System.String" : "no handler");
                await Events.QueueMessageBatchAsync(hasHandler ? InputOf(0) : Unheard, ["text"], null!, null!);
                break;
            case StepKind.Crowd: await CrowdAsync(step.Number); break;
            case StepKind.Resume: Resume(step.Number); break;
            case StepKind.Hold or StepKind.Flow: Store.Hold(step.Kind == StepKind.Hold); break;
            case StepKind.Reply: Store.Reply(step.Number, step.Fate); break;
            case StepKind.Subscribe: Subscribe(step.Number); break;
            case StepKind.Unsubscribe when _subscribed.Remove(step.Number):
                Control(step.Number, static (_, handles) => Task.WhenAll(handles.Select(static handle => handle.UnsubscribeAsync())));
                break;
            case StepKind.Rewind when _firstTokens.TryGetValue(step.Number, out StreamSequenceToken? first):
                Control(step.Number, (grain, handles) => Task.WhenAll(handles.Select(handle => grain.ResumeAsync(handle, first))));
                break;
            case StepKind.Slow when !_wasSlow:
                _wasSlow = true;
                Time.Advance(2 * Deadline);
                break;
            case StepKind.Repeat: _repeats = 1; break;
            case StepKind.Deactivate or StepKind.Migrate:
                SiloAddress? other =
                    step.Kind == StepKind.Migrate ? _world.Silos.First(silo => !silo.Equals(_context!.Address.SiloAddress)) : null;
                Start(grain => grain.Leave(other), interleaves: true);
                break;
            case StepKind.Expire:
                Store.Hold(false);
                GrainStates states = _world.Services.GetRequiredKeyedService<GrainStates>(World.Expiring);
                for (int i = 0; i < 50 && await states.ReadAsync<Ledger>(_grain.GetGrainId(), "c") is not null; i++) await Task.Delay(100);
                break;
        }

        await RestAsync();
    }

    private async Task CrowdAsync(int count)
    {
        int[] streams = [.. Enumerable.Range(0, count).Select(i => _streams + (2 * i))];
        _streams += 2 * count;
        List<Task> subscriptions = [];
        foreach (int stream in streams)
        {
            Subscribe(stream);
            subscriptions.Add(_control);
        }

        Input Next(bool fails) => new([[new(Verb.Change), new(Verb.Write)]]) { FailsUntilTheEnd = fails };

        // A failing event holds the queues' positions, so no mark is old. The small crowd has none, so that old marks can be folded.
        bool isLarge = count > 100;
        if (isLarge) await UntilNoneAsync("subscriptions", subscriptions, static one => one.IsCompleted);
        Input[] inputs = [.. streams.Select((_, i) => Next(fails: isLarge && i < 32))];
        foreach ((int stream, Input input) in streams.Zip(inputs))
        {
            await SendAsync(stream, input);
            if (!isLarge) await RestAsync();
        }

        // The grain never rests meanwhile, because the failing events are repeated.
        if (isLarge) await UntilNoneAsync("events behind the failing ones", inputs, static one => one.Attempts > 0 || one.FailsUntilTheEnd);
    }

    private Task SendAsync(int stream, Input? input)
    {
        int number = LastInput - stream;
        lock (_lock)
        {
            _used.Add(stream);
            if (input is not null)
            {
                number = _inputs.Count;
                _inputs.Add(input);
            }
        }

        return _world.Services.GetRequiredKeyedService<IStreamProvider>(World.Events).GetStream<int>(InputOf(stream)).OnNextAsync(number);
    }

    private void Subscribe(int stream)
    {
        if (stream == 0 || !_subscribed.Add(stream)) return;
        Control(stream, (grain, handles) => handles.Count > 0 ? Task.CompletedTask : grain.SubscribeAsync(InputOf(stream)));
    }

    // The changes of subscriptions run one after the other, so a stream never has two.
    private void Control(int stream, Func<ProgramGrain, IList<StreamSubscriptionHandle<int>>, Task> change)
    {
        _control = ChangeAsync(_control);

        async Task ChangeAsync(Task previous)
        {
            await previous;
            await CallAsync(async grain => await change(grain, await grain.Stream<int>(InputOf(stream)).GetAllSubscriptionHandles()));
            Model.Note($"the subscription of stream {stream} is changed");
        }
    }

    private void Start(Func<ProgramGrain, Task> work, bool interleaves)
    {
        Interlocked.Increment(ref _open);
        int number = Add(work);
        _ = (interleaves ? _grain.Interleave(number) : _grain.Run(number))
            .ContinueWith(call => (call.Exception, Interlocked.Decrement(ref _open)), TaskScheduler.Default);
    }

    // An activation fails if the program fails its read.
    private async Task CallAsync(Func<ProgramGrain, Task> work)
    {
        for (int number = Add(work), attempts = 1; ; attempts++)
        {
            try
            {
                await _grain.Run(number);
                return;
            }
            catch (Exception e) when (e is not TimeoutException && attempts < 100)
            {
                Model.Note($"a call of the test fails: {e.GetBaseException().Message}");
            }
        }
    }

    private int Add(Func<ProgramGrain, Task> work)
    {
        lock (_lock)
        {
            _work.Add(work);
            return _work.Count - 1;
        }
    }

    private void Resume(int number)
    {
        lock (_lock)
        {
            if (_paused.Count == 0) return;
            _paused[number %= _paused.Count].SetResult();
            _paused.RemoveAt(number);
        }
    }

    private void Release()
    {
        lock (_lock)
        {
            _isEnding = true;
            while (_paused.Count > 0) Resume(0);
        }

        Store.Hold(false);
    }

    // The pauses only steer the order of a run. No rule depends on them.
    private async Task RestAsync()
    {
        for (int quiet = 0, rounds = 0; quiet < 2 && rounds < 200; rounds++)
        {
            long clock = Model.Clock;
            await Task.Delay(2);
            TaskCompletionSource turn = new(TaskCreationOptions.RunContinuationsAsynchronously);
            _context!.Scheduler.QueueAction(turn.SetResult);
            await turn.Task;
            quiet = clock == Model.Clock && !Store.IsBusy ? quiet + 1 : 0;
        }
    }

    private async Task UntilAsync(string what, Func<bool> holds)
    {
        (long clock, long since, long start) = (Model.Clock, Environment.TickCount64, Environment.TickCount64);
        while (!holds() && Model.Violation is null)
        {
            await Task.Delay(5);
            if (clock != Model.Clock) (clock, since) = (Model.Clock, Environment.TickCount64);
            long now = Environment.TickCount64;
            if (now - since > Deadline.TotalMilliseconds || now - start > 4 * Deadline.TotalMilliseconds)
                throw new TimeoutException($"The program has waited in vain until {what}.");
        }
    }

    // The items finish in any order. The deadline begins again with each, so that it does not depend on their number.
    private async Task UntilNoneAsync<T>(string what, IEnumerable<T> items, Predicate<T> isDone)
    {
        for (List<T> left = [.. items]; left.Count > 0 && Model.Violation is null;)
            await UntilAsync($"one of the last {left.Count} {what} is done", () => left.RemoveAll(isDone) > 0);
    }

    // A last event in each stream shows that no earlier one is still to come.
    private async Task FinishAsync()
    {
        Model.Note("-- end");
        Release();
        foreach (int stream in _used) Subscribe(stream);
        await UntilAsync("the calls end", () => _control.IsCompleted && Volatile.Read(ref _open) == 0);
        if (Model.Violation is not null) return;
        await _control;
        await Task.WhenAll([.. _used.ToArray().Select(stream => SendAsync(stream, null))]);
        await UntilNoneAsync("streams", _used, stream => _ended.ContainsKey(stream));

        // The inbox writes after the last handler, too. That write may still send the events of unsaved changes.
        await UntilAsync("the deliveries end", () => Volatile.Read(ref _delivered) == Volatile.Read(ref _deliveries));
        await RestAsync();
        await UntilAsync("the timers end", () => Volatile.Read(ref _open) == 0 && !Store.IsBusy);
        if (Program.HasTimedEvents) await TimedEvents.WaitAsync(_world.Services.GetRequiredService<IClerk>().ForSystemKeys(), Key);
        (string Provider, int Index)[] outputs;
        lock (_lock) outputs = [.. _outputs];
        if (outputs.Length > 0 && Model.Violation is null) await CallAsync(grain => EndOutputsAsync(grain, outputs));
        await UntilAsync("all events have arrived", () => outputs.All(one => _ended.ContainsKey((EndOf(one.Provider), one.Index))));
        Model.Finish(_inputs.Count);
        if (Program.IsAtomic) await CheckDeadLettersAsync();
    }

    // The letters are discarded, so that later programs have fewer to list.
    private async Task CheckDeadLettersAsync()
    {
        QueueLog[] queues = [.. _used.Append(0).Select(InputOf).Append(Unheard).Select(stream => Events.QueueOf(stream).Log).Distinct()];
        HashSet<string> found = [];
        List<string> missing = [.. _deadLetters];
        for (long end = Environment.TickCount64 + (long)Deadline.TotalMilliseconds; Model.Violation is null; await Task.Delay(20))
        {
            foreach (QueueLog queue in queues)
            {
                await foreach (SetAsideRecord letter in queue.ListAsideAsync(long.MaxValue, default))
                {
                    if (letter.Subscriber != $"{_grain.GetGrainId()}" || !found.Add(queue.IdOf(letter))) continue;
                    if (!missing.Remove(missing.Find(letter.Error.Contains)!))
                        Model.Fail(Model.Once, $"An event of {letter.Stream} is set aside without a mistake: {letter.Error}");
                    await queue.DiscardAsync(letter, default);
                }
            }

            if (missing.Count == 0) return;
            if (Environment.TickCount64 > end) Model.Fail(Model.Noticed, $"No dead letter has the reason '{missing[0]}'.");
        }
    }

    private static int EndOf(string provider) => provider == World.Wide ? -2 : -1;

    private async Task EndOutputsAsync(ProgramGrain grain, (string Provider, int Index)[] outputs)
    {
        foreach ((string Provider, int Index)[] some in outputs.Chunk(50))
        {
            foreach ((string provider, int index) in some)
                grain.Last.AddToOutbox(grain.Stream<Output>(OutputOf(provider, index), provider), new Output(Key, EndOf(provider), index));
            await grain.Last.WriteStateAsync();
        }
    }

    private sealed record Input(Statement[][] Scripts)
    {
        public int Attempts { get; set; }

        public bool FailsUntilTheEnd { get; init; }
    }
}
