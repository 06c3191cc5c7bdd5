namespace Quorleans.GrainPrograms;

/// <summary>Writes the program of a seed. Each program uses only some features, so that it combines these more often.</summary>
internal sealed class Generator
{
    // More streams than version 0.5 had marks for.
    private const int LargeCrowd = 4200, LargeCrowdSeeds = 4000;
    private readonly Random _random;
    private readonly HashSet<Verb> _verbs;
    private readonly StepKind[] _steps;
    private readonly bool _hasFaults;
    private readonly int _states;

    private Generator(int seed)
    {
        _random = new Random(seed);
        (_states, _hasFaults) = (Chance(40) ? 2 : 1, Chance(40));
        (Verb, int)[] verbs =
        [
            (Verb.Keep, 30), (Verb.Peek, 40), (Verb.TakeName, 15), (Verb.Grow, 3), (Verb.FanOut, 3), (Verb.Pause, 75), (Verb.Clear, 30),
            (Verb.Read, 25), (Verb.Throw, 50),
        ];
        _verbs = [.. verbs.Where(verb => Chance(verb.Item2)).Select(static verb => verb.Item1)];
        List<StepKind> steps = [StepKind.Call, StepKind.Call, StepKind.Call];
        Add(80, StepKind.Send, StepKind.Send, StepKind.Send, StepKind.Send);
        Add(50, StepKind.Interleave, StepKind.Interleave);
        Add(30, StepKind.Timer);
        Add(_verbs.Contains(Verb.Pause) ? 100 : 0, StepKind.Resume, StepKind.Resume);
        Add(60, StepKind.Hold, StepKind.Hold, StepKind.Reply, StepKind.Reply, StepKind.Reply, StepKind.Reply, StepKind.Flow);
        Add(30, StepKind.Subscribe, StepKind.Subscribe, StepKind.Unsubscribe, StepKind.Rewind);
        Add(25, StepKind.Repeat);
        Add(25, StepKind.Deactivate);
        Add(20, StepKind.Migrate);
        _steps = [.. steps];

        void Add(int percent, params StepKind[] kinds) => steps.AddRange(Chance(percent) ? kinds : []);
    }

    public static GrainProgram Generate(int seed) => new Generator(seed).Generate(hasLargeCrowd: seed % LargeCrowdSeeds == 0);

    private GrainProgram Generate(bool hasLargeCrowd)
    {
        List<Step> steps = [.. Enumerable.Range(0, _random.Next(4, 25)).Select(_ => NextStep())];
        bool expires = _states == 2 && Chance(10);
        if (expires) Insert(new Step(StepKind.Expire));
        if (Chance(2)) Insert(new Step(StepKind.Storm));
        if (hasLargeCrowd) steps = [new Step(StepKind.Crowd, LargeCrowd)];
        else if (Chance(2)) Insert(new Step(StepKind.Crowd, 40));
        (bool isReentrant, bool isAtomic) = (Chance(60), Chance(35));
        for (int slow = !isAtomic && Uses(Verb.Pause, 30) ? 3 : 0; slow > 0; slow--) Insert(new Step(StepKind.Slow));
        if (isAtomic && !hasLargeCrowd && Chance(50))
        {
            steps = [.. steps.Select(step => step with { Scripts = [.. step.Scripts.Select(script => WithMistakes(step.Kind, script))] })];
            while (Chance(50)) Insert(new Step(Chance(50) ? StepKind.SendOtherType : StepKind.SendWithoutHandler));
        }

        return new GrainProgram(isReentrant, expires, [.. steps]) { IsAtomic = isAtomic, HasTimedEvents = Chance(35) };

        void Insert(Step step) => steps.Insert(_random.Next(steps.Count), step);
    }

    private Statement[] WithMistakes(StepKind kind, Statement[] script) => script switch
    {
        [.. var before, { Verb: Verb.Throw }] when Chance(50) => [.. before, new(Verb.ChangeStateInside)],
        [.., { Verb: Verb.Write or Verb.Clear }] when kind == StepKind.Send && Chance(30) => [.. script, new(Verb.UpdateAgain)],
        [.. var before, { Verb: Verb.Write }] when kind != StepKind.Send && Chance(20) => [.. before, new(Verb.ChangeStateInside)],
        _ => Chance(15) ? [new(Verb.ChangeStateOutside, _random.Next(_states)), .. script] : script,
    };

    private Step NextStep()
    {
        StepKind kind = _steps[_random.Next(_steps.Length)];
        int stream = _steps.Contains(StepKind.Subscribe) ? _random.Next(GrainProgram.Streams) : _random.Next(_states);
        return kind switch
        {
            StepKind.Call or StepKind.Interleave or StepKind.Timer => new Step(kind) { Scripts = [Method()] },
            StepKind.Send => new Step(kind, stream) { Scripts = [.. Attempts(stream % 2)] },
            StepKind.Reply => new Step(kind, _random.Next(3), _hasFaults && Chance(60) ? (Fate)_random.Next(6) : (Fate)_random.Next(2)),
            StepKind.Resume => new Step(kind, _random.Next(3)),
            StepKind.Subscribe or StepKind.Unsubscribe or StepKind.Rewind => new Step(kind, _random.Next(1, GrainProgram.Streams)),
            _ => new Step(kind),
        };
    }

    private Statement[] Method()
    {
        List<Statement> script = [];
        for (int parts = Chance(75) ? 1 : 2; parts > 0; parts--)
        {
            int state = _random.Next(_states);
            if (Uses(Verb.Read, 25)) script.Add(new(Verb.Read, state));
            script.AddRange(Changes(state, mayBeRefused: true));
            if (Uses(Verb.Clear, 30)) script.Add(new(Verb.Clear, state, _random.Next(2)));
            else if (Chance(80)) script.Add(new(Verb.Write, state));
        }

        return [.. script];
    }

    // A handler writes once, as its last step. The last attempt is repeated until it succeeds.
    private IEnumerable<Statement[]> Attempts(int state)
    {
        while (Uses(Verb.Throw, 35)) yield return [.. Changes(state, mayBeRefused: true), new(Verb.Throw)];
        if (Uses(Verb.TakeName, 20) && state == 0) yield return [new(Verb.TakeName, state, _random.Next(2)), new(Verb.Write, state)];
        Statement[] end = Uses(Verb.Clear, 20) ? [new(Verb.Clear, state, _random.Next(2))] : Chance(60) ? [new(Verb.Write, state)] : [];
        yield return Chance(15) ? [] : [.. Changes(state, mayBeRefused: false), .. end];
    }

    private IEnumerable<Statement> Changes(int state, bool mayBeRefused)
    {
        if (Uses(Verb.Keep, 50)) yield return new(Verb.Keep, state);
        else if (Uses(Verb.Peek, 50)) yield return new(Verb.Peek, state);
        for (int changes = Chance(10) ? 0 : Chance(75) ? 1 : 2; changes > 0; changes--)
        {
            if (Uses(Verb.Pause, 30)) yield return new(Verb.Pause);
            Verb verb = state == 0 && mayBeRefused && Uses(Verb.TakeName, 25) ? Verb.TakeName
                : state == 0 && _verbs.Contains(Verb.TakeName) ? Verb.DropName
                : state == 0 && Uses(Verb.Grow, 15) ? Verb.Grow
                : Uses(Verb.FanOut, 15) ? Verb.FanOut
                : Verb.Change;
            yield return new(verb, state, _random.Next(3));
        }

        if (Uses(Verb.Pause, 30)) yield return new(Verb.Pause);
    }

    private bool Uses(Verb verb, int percent) => _verbs.Contains(verb) && Chance(percent);

    private bool Chance(int percent) => _random.Next(100) < percent;
}
