namespace Quorleans.GrainPrograms;

/// <summary>The statements of a grain's method.</summary>
internal enum Verb
{
    /// <summary>Adds an item to the state, and <see cref="Statement.Events"/> events to its outbox.</summary>
    Change,

    /// <summary>Keeps a reference to the state's object. Later changes of the method go through it.</summary>
    Keep,

    /// <summary>Reads a property of the state.</summary>
    Peek,

    /// <summary>A change that also takes a unique name which another grain has.</summary>
    TakeName,

    /// <summary>A change that also gives up the name.</summary>
    DropName,

    /// <summary>A change that also makes the state larger than one value of the store.</summary>
    Grow,

    /// <summary>A change with events for 200 streams in many queues.</summary>
    FanOut,

    /// <summary>Awaits a task that a later step completes.</summary>
    Pause,

    /// <summary>Writes the state.</summary>
    Write,

    /// <summary>Adds <see cref="Statement.Events"/> events, and clears the state.</summary>
    Clear,

    /// <summary>Reads the state again.</summary>
    Read,

    /// <summary>Throws an exception.</summary>
    Throw,

    /// <summary>Ends an atomic update with a change of <c>State</c>, which must fail it as <see cref="Throw"/> does.</summary>
    ChangeStateInside,

    /// <summary>Changes <c>State</c> between atomic updates. A silo that checks for it must refuse the next update.</summary>
    ChangeStateOutside,

    /// <summary>Updates the inbox again if the handler has committed its event, which must become a dead letter.</summary>
    UpdateAgain,
}

/// <summary>One statement, on the first or second state of the grain.</summary>
internal sealed record Statement(Verb Verb, int State = 0, int Events = 0)
{
    public override string ToString() =>
        Verb is Verb.Pause or Verb.Throw ? $"{Verb}" : $"{Verb}({(char)('a' + State)}{(Events > 0 ? $", {Events} events" : "")})";
}

/// <summary>The steps of a program. None waits for the end of a call.</summary>
internal enum StepKind
{
    /// <summary>Calls a method with the step's first script.</summary>
    Call,

    /// <summary>The same with <c>[AlwaysInterleave]</c>.</summary>
    Interleave,

    /// <summary>Runs the script in a timer that interleaves.</summary>
    Timer,

    /// <summary>Makes 100 calls at once, each with a change, an event of 8 KiB and a write.</summary>
    Storm,

    /// <summary>Sends an event to stream number <see cref="Step.Number"/>. The handler's attempts run the scripts in turn.</summary>
    Send,

    /// <summary>
    /// Follows that number of further streams, and sends an event to each. In a large crowd, the first ones fail until the end.
    /// </summary>
    Crowd,

    /// <summary>Continues a paused method.</summary>
    Resume,

    /// <summary>Holds the grain's requests to the store from now on.</summary>
    Hold,

    /// <summary>Decides the fate of a held request.</summary>
    Reply,

    /// <summary>Lets all requests through again.</summary>
    Flow,

    /// <summary>Subscribes to a stream from its oldest event.</summary>
    Subscribe,

    /// <summary>Ends the subscription.</summary>
    Unsubscribe,

    /// <summary>Resumes the subscription at the stream's first event.</summary>
    Rewind,

    /// <summary>Loses the response to the next delivery, and deactivates the grain, so that it gets the event again.</summary>
    Repeat,

    /// <summary>Deactivates the grain.</summary>
    Deactivate,

    /// <summary>Moves the grain to the other silo.</summary>
    Migrate,

    /// <summary>Waits until the second state has expired.</summary>
    Expire,

    /// <summary>Lets the time pass for which a write waits for a handler, once in a run of that handler.</summary>
    Slow,

    /// <summary>Sends a string to the handler of numbers.</summary>
    SendOtherType,

    /// <summary>Sends an event to a subscription that the grain does not resume.</summary>
    SendWithoutHandler,
}

/// <summary>The fate of a request to the store.</summary>
internal enum Fate
{
    /// <summary>It is executed and answered.</summary>
    Pass,

    /// <summary>It is executed, and its response is held.</summary>
    Delay,

    /// <summary>It is refused, as by a full disk.</summary>
    Refuse,

    /// <summary>It times out, and never arrives.</summary>
    LoseRequest,

    /// <summary>It is executed, and times out.</summary>
    LoseResponse,

    /// <summary>It times out, and is still held.</summary>
    Late,
}

/// <summary>One step.</summary>
internal sealed record Step(StepKind Kind, int Number = 0, Fate Fate = Fate.Pass)
{
    public Statement[][] Scripts { get; init; } = [];

    public override string ToString() => $"{Kind}"
        + (Kind is StepKind.Send or StepKind.Crowd or StepKind.Resume or StepKind.Reply or StepKind.Subscribe or StepKind.Unsubscribe
            or StepKind.Rewind ? $" {Number}" : "")
        + (Kind == StepKind.Reply ? $" {Fate}" : "")
        + string.Concat(Scripts.Select(static script => $" {{ {string.Join("; ", script.AsEnumerable())} }}"));
}

/// <summary>A program for one grain.</summary>
/// <param name="IsReentrant">Whether the grain's class is <c>[Reentrant]</c>.</param>
/// <param name="Expires">Whether its second state expires. Otherwise a clear deletes that state's record.</param>
/// <param name="Steps">The steps.</param>
internal sealed record GrainProgram(bool IsReentrant, bool Expires, Step[] Steps)
{
    /// <summary>
    /// The streams that a grain can follow. It subscribes implicitly to the first. Their handlers use the states in turn.
    /// </summary>
    public const int Streams = 4;

    /// <summary>Whether the grain has <c>IAtomicState</c>, and not <c>IPersistentState</c>.</summary>
    public bool IsAtomic { get; init; }

    /// <summary>Whether most of its events have a time, in the past or the future.</summary>
    public bool HasTimedEvents { get; init; }

    /// <summary>Whether nothing in it is a reason for a write to fail.</summary>
    public bool IsHarmless => Steps.All(static step => step.Fate is Fate.Pass or Fate.Delay
        && step.Kind is not (StepKind.Crowd or StepKind.Slow)
        && step.Scripts.SelectMany(static script => script).All(static statement =>
            statement.Verb is not (Verb.TakeName or Verb.Clear or Verb.Read or Verb.Throw or Verb.ChangeStateInside)));

    /// <summary>The programs that lack a half of the steps, one step, one attempt or one statement.</summary>
    public IEnumerable<GrainProgram> Smaller()
    {
        for (int size = Steps.Length / 2; size > 0; size /= 2)
            for (int at = 0; at + size <= Steps.Length; at += size)
                yield return this with { Steps = [.. Steps[..at], .. Steps[(at + size)..]] };
        foreach ((int at, Step step) in Steps.Index())
        {
            foreach ((int i, Statement[] script) in step.Scripts.Index())
            {
                if (i < step.Scripts.Length - 1) yield return With(at, step with { Scripts = Without(step.Scripts, i) });
                for (int j = 0; j < script.Length; j++)
                    yield return With(at, step with { Scripts = [.. step.Scripts[..i], Without(script, j), .. step.Scripts[(i + 1)..]] });
            }
        }

        GrainProgram With(int at, Step step) => this with { Steps = [.. Steps[..at], step, .. Steps[(at + 1)..]] };

        static T[] Without<T>(T[] all, int at) => [.. all[..at], .. all[(at + 1)..]];
    }

    public override string ToString() => $"{(IsReentrant ? "reentrant" : "plain")} grain{(Expires ? ", state b expires" : "")}"
        + (IsAtomic ? ", atomic" : "") + (HasTimedEvents ? ", timed events" : "")
        + string.Concat(Steps.Select(static step => $"\n  {step}"));
}
