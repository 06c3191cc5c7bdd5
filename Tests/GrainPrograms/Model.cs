using System.Globalization;
using System.Text;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers;

namespace Quorleans.GrainPrograms;

/// <summary>One run of a script: a call, a timer's tick, or one attempt of an event's handler.</summary>
/// <param name="name">Its name in the log.</param>
/// <param name="input">The event that it handles; null for a call.</param>
internal sealed class Actor(string name, int? input)
{
    public int? Input => input;

    /// <summary>The life of the grain's memory that it runs in. A migration continues it.</summary>
    public int Life { get; set; }

    public int EventBytes { get; init; }

    public bool HasThrown { get; set; }

    public bool HasReturned { get; set; }

    public override string ToString() => name;
}

/// <summary>A broken rule.</summary>
internal sealed record Violation(string Rule, string Details);

/// <summary>
/// Records what a program does and what the store commits, and checks the rules. It knows nothing of the product's design.
/// </summary>
/// <param name="program">The program.</param>
internal sealed class Model(GrainProgram program)
{
    public const string Returns = "a write that returns has stored all earlier changes";
    public const string Together = "a change and its events are stored together";
    public const string Once = "an event takes effect once";
    public const string Moves = "no number of events stops a write or a queue";
    public const string Ignored = "an ignored event creates no state";
    public const string Alone = "an update commits or fails alone";
    public const string InTurn = "a function sees all earlier updates";
    public const string Noticed = "no mistake is silent";
    public const string NotEarly = "no timed event is early";

    private readonly Lock _lock = new();
    private readonly StringBuilder _log = new();
    private readonly List<Change> _changes = [];
    private readonly List<Operation> _operations = [];
    private readonly List<Actor> _handlers = [];
    private readonly Dictionary<(int Change, int Event), HashSet<long>> _received = [];

    // The items of each state in the store, or null; and since when it has not existed.
    private readonly int[]?[] _stored = new int[2][];
    private readonly long[] _missingSince = new long[2];
    private long _clock;
    private int _life;
    private bool _hadTrouble;

    /// <summary>The first broken rule.</summary>
    public Violation? Violation { get; private set; }

    /// <summary>Rises with everything that happens.</summary>
    public long Clock => Volatile.Read(ref _clock);

    public string Log
    {
        get
        {
            lock (_lock) return _log.ToString();
        }
    }

    /// <summary>Adds a line to the log, and returns its time.</summary>
    public long Note(string line)
    {
        lock (_lock)
        {
            if (_log.Length < 1 << 16 && Violation is null) _log.AppendLine(CultureInfo.InvariantCulture, $"{_clock + 1,5} {line}");
            return ++_clock;
        }
    }

    public void Fail(string rule, string details)
    {
        lock (_lock) Violation ??= new Violation(rule, details);
    }

    /// <summary>Begins an activation. Unsaved changes survive only a migration, and only one of a state without errors.</summary>
    public int Activate(bool hasMigrated)
    {
        lock (_lock)
        {
            Note(hasMigrated ? "the grain has migrated" : "the grain is activated");
            return hasMigrated && !_hadTrouble ? _life : ++_life;
        }
    }

    /// <summary>Records that a request or a delivery has failed. The script does not see the failures of the inbox.</summary>
    public void NoteTrouble()
    {
        lock (_lock) _hadTrouble = true;
    }

    public void Begin(Actor actor)
    {
        Note($"{actor} begins");
        lock (_lock) _handlers.AddRange(actor.Input is null ? [] : [actor]);
    }

    public void End(Actor actor, Exception? error)
    {
        Note(error is null ? $"{actor} returns" : $"{actor} fails");
        lock (_lock) (actor.HasReturned, _hadTrouble) = (error is null, _hadTrouble || error is not null);
    }

    /// <summary>Records a change, and returns the number of its item. A clear has events, but no item.</summary>
    public int Add(Actor actor, int state, int events, bool hasItem, bool usesReference)
    {
        lock (_lock)
        {
            long at = Note($"{actor} {(hasItem ? "adds" : "clears with")} c{_changes.Count} to {Name(state)}, with {events} events");
            _changes.Add(new Change(_changes.Count, actor, state, at, events, hasItem, usesReference));
            return _changes.Count - 1;
        }
    }

    /// <summary>Runs a read, a write or a clear, and checks its result.</summary>
    /// <param name="isOrleans">Whether the state has used neither outbox nor inbox, so that a read drops changes silently.</param>
    public async Task RunAsync(Actor actor, Verb verb, int state, Func<Task> run, bool isOrleans = false)
    {
        Operation operation;
        lock (_lock) _operations.Add(operation = new Operation(actor, verb, state, Note($"{actor} calls {verb}({Name(state)})")));
        try
        {
            await run();
            lock (_lock)
            {
                operation.EndedAt = Note($"{actor}'s {verb} returns");
                _hadTrouble |= verb != Verb.Write;
                if (verb == Verb.Write && !program.IsAtomic) CheckWrite(operation, isOrleans);
            }
        }
        catch (Exception e)
        {
            lock (_lock)
            {
                (operation.EndedAt, operation.HasFailed) = (Note($"{actor}'s {verb} throws {e.GetBaseException().Message}"), true);
                if (e.GetBaseException() is UniqueIndexException && verb == Verb.Write) operation.IsRefused = true;
            }

            CheckError(e);
            throw;
        }
    }

    /// <summary>Checks that the program has given a reason for an error.</summary>
    public void CheckError(Exception error)
    {
        bool isExplained = !program.IsHarmless && error.GetBaseException() is InconsistentStateException or UniqueIndexException
            or QuorleansStorageException { Error: ClerkError.DeadlineExceeded or ClerkError.DiskFull } or InvalidDataException;
        isExplained |= error is QuorleansStorageException { Error: ClerkError.Busy } && program.Steps.Any(one => one.Kind == StepKind.Slow);
        if (!isExplained) Fail(Moves, $"An operation has failed without a reason: {error.GetBaseException().Message}");
    }

    /// <summary>Checks the result of an atomic update.</summary>
    public void CheckUpdate(int[] changes, bool takesName, bool throws, Exception? error)
    {
        lock (_lock)
        {
            bool isRight = error switch
            {
                null => !takesName && !throws && changes.All(id => _changes[id].IsStored),
                UniqueIndexException => takesName,
                InvalidDataException => throws,
                InconsistentStateException => program.Steps.Any(static step => step.Fate == Fate.Late || step.Kind == StepKind.Rewind)
                    || IsHandledByAnEndedSubscription(),
                _ => true,
            };
            if (!isRight) Fail(Alone, $"The update {Show(changes)} has ended with {error?.Message ?? "success"}.");
            if (error is null or QuorleansStorageException { Outcome: OperationOutcome.Unknown }) return;
            foreach (int id in changes) _changes[id].HasFailed = true;
        }

        // A new subscription may get an event whose handler still runs. The later update must then be refused.
        bool IsHandledByAnEndedSubscription() => error!.Message.EndsWith("the event is handled.", StringComparison.Ordinal)
            && program.Steps.Any(static step => step.Kind == StepKind.Unsubscribe)
            && _handlers.CountBy(static attempt => attempt.Input!.Value).Any(static attempts => attempts.Value > 1);
    }

    /// <summary>Checks the items that an atomic state shows.</summary>
    public void CheckVisible(List<string> items)
    {
        lock (_lock)
        {
            if (items.Distinct().Count(item => _changes[int.Parse(item.AsSpan(1), null)].IsStored) < items.Count)
                Fail(Alone, $"One of the items {string.Join(' ', items.Take(30))} is not committed, or occurs twice.");
        }
    }

    /// <summary>Records a content that the store has committed.</summary>
    /// <param name="state">The state.</param>
    /// <param name="items">Its items; null if it does not exist.</param>
    public void Commit(int state, int[]? items)
    {
        lock (_lock)
        {
            long now = Note($"the store has {Name(state)} = {(items is null ? "nothing" : Show(items))}");
            bool expires = program.Expires && state == 1;
            int[]? before = _stored[state];
            if (before is null && items is not null && !expires && !HasReasonToExist(state))
                Fail(Ignored, $"Nothing has written {Name(state)}.");
            if (before?.Except(items ?? []).ToArray() is [_, ..] lost && !expires && !IsClearedAfter(state, 0))
                Fail(Returns, $"The stored items {Show(lost)} have vanished.");
            if (items is null && before is not null) _missingSince[state] = now;
            _stored[state] = items;
            foreach (int item in items ?? []) _changes[item].StoredAt = Math.Min(now, _changes[item].StoredAt);
        }
    }

    /// <summary>Records the delivery of an event that the grain has sent.</summary>
    public void Receive(int change, int index, long sequence)
    {
        lock (_lock)
        {
            if (!_received.TryGetValue((change, index), out HashSet<long>? sequences)) _received[(change, index)] = sequences = [];
            if (sequences.Add(sequence) && sequences.Count > 1) Fail(Together, $"An event of c{change} has entered its stream twice.");
        }
    }

    /// <summary>Checks the rules that need the end: all calls have returned, and all events have arrived.</summary>
    /// <param name="inputs">The number of events that were sent to the grain.</param>
    public void Finish(int inputs)
    {
        lock (_lock)
        {
            foreach (Change change in _changes.Where(static change => change.Events > 0)) CheckEvents(change);
            if (_changes.Find(static one => one is { HasFailed: true, IsStored: true }) is { } kept) Fail(Alone, $"c{kept.Id} has failed.");
            ILookup<Actor, Change> changes = _changes.ToLookup(static change => change.Actor);
            ILookup<int?, Actor> attempts = _handlers.ToLookup(static attempt => attempt.Input);
            for (int input = 0; input < inputs; input++)
            {
                Actor[] effective = [.. attempts[input].Where(attempt => changes[attempt].Any(one => one.IsStored || SentOf(one) > 0))];
                if (effective.Length > 1) Fail(Once, $"Both {effective[0]} and {effective[1]} have had an effect.");
                if (Array.Find(effective, static attempt => attempt.HasThrown) is { } failed) Fail(Once, $"{failed} has left an effect.");
                bool isWhole = (effective.Length > 0 ? effective : attempts[input]).Any(attempt => !attempt.HasThrown
                    && changes[attempt].All(one => one.IsStored || !one.HasItem || IsClearedAfter(one.State, one.At, attempt)));
                if (!isWhole) Fail(Once, $"The effect of event {input} is missing, or a part of it.");
            }
        }
    }

    private static string Name(int state) => state == 0 ? "a" : "b";

    private static string Show(int[] items) => $"[{string.Join(' ', items.Take(30).Select(static item => $"c{item}"))}]";

    // A read drops the changes of calls that do not write again. A call that does write must get an error instead.
    private void CheckWrite(Operation write, bool isOrleans)
    {
        foreach (Change change in _changes.Where(one => one.State == write.State && one is { HasItem: true, IsStored: false }))
        {
            if (change.At > write.CalledAt || IsClearedAfter(change.State, change.At)) continue;
            bool isOwn = change.Actor == write.Actor && !isOrleans;
            bool isDropped = _operations.Exists(other => other.State == write.State && other.Verb != Verb.Write
                && (isOwn ? other.Actor == write.Actor && other.CalledAt > change.At : other.EndedAt > change.At));
            bool isOthers = change.Actor.Input is not null || change.UsesReference || change.Actor.Life != write.Actor.Life;
            if (!isDropped && (isOwn || !isOthers))
                Fail(Returns, $"The write of {write.Actor} has returned, but c{change.Id} is not stored.");
        }
    }

    private void CheckEvents(Change change)
    {
        int sent = SentOf(change);
        Operation? next = _operations.Find(one => one.Actor == change.Actor && one.State == change.State && one.CalledAt > change.At);
        bool isDue = change.HasItem ? change.IsStored : next is { HasFailed: false };
        if (sent != change.Events && (isDue || sent > 0))
            Fail(Together, $"{sent} of the {change.Events} events of c{change.Id} were sent.");
        if (sent == 0 || !change.HasItem || IsClearedAfter(change.State, change.At)) return;
        if (!change.IsStored) Fail(Together, $"The events of c{change.Id} were sent, but it was never stored.");
        else if (next is { IsRefused: true } && change.StoredAt > next.EndedAt)
            Fail(Together, $"c{change.Id} was refused, and sent later.");
    }

    private int SentOf(Change change) => Enumerable.Range(0, change.Events).Count(index => _received.ContainsKey((change.Id, index)));

    private bool IsClearedAfter(int state, long time, Actor? by = null) =>
        _operations.Exists(one => one.Verb == Verb.Clear && one.State == state && one.CalledAt > time && (by ?? one.Actor) == one.Actor);

    // A write that has failed can still arrive. The inbox writes for a handler that has made a change.
    private bool HasReasonToExist(int state) =>
        _operations.Exists(one => one.Verb == Verb.Write && one.State == state && (one.HasFailed || one.EndedAt > _missingSince[state]))
        || _changes.Exists(one => one.State == state && !one.IsStored);

    private sealed record Change(int Id, Actor Actor, int State, long At, int Events, bool HasItem, bool UsesReference)
    {
        public long StoredAt { get; set; } = long.MaxValue;

        public bool HasFailed { get; set; }

        public bool IsStored => StoredAt != long.MaxValue;
    }

    private sealed record Operation(Actor Actor, Verb Verb, int State, long CalledAt)
    {
        public long EndedAt { get; set; } = long.MaxValue;

        public bool HasFailed { get; set; }

        public bool IsRefused { get; set; }
    }
}
