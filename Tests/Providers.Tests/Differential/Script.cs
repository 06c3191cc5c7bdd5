namespace Quorleans.Providers.Tests.Differential;

/// <summary>The code in which a sequence of steps runs.</summary>
internal enum Origin { Call, InterleavingCall, CallToItself, Timer, BackgroundLoop }

/// <summary>An action on one state. <see cref="StateSlot{T}"/> defines each.</summary>
internal enum Act
{
    Look, Change, ChangeUnstored, Replace, KeepReference, ChangeKept, MakeUnwritable, Cast,
    Write, Read, Clear, ChangeDuringWrite, WriteFromOutside, LockedWrites,
}

/// <summary>Actions that begin in one turn, and are then awaited together.</summary>
/// <param name="Flow">The position of its origin in the round.</param>
/// <param name="State">Which of the grain's states it uses.</param>
internal sealed record Step(int Flow, int State, Act[] Acts);

/// <summary>Flows that are open at the same time. They take their steps in the listed order, so the result depends on no timing.</summary>
internal sealed record Round(Origin[] Flows, Step[] Steps, bool Deactivates);

/// <summary>A generated program for one grain that uses neither outbox nor inbox.</summary>
/// <param name="Stamps">Whether the application's factory, if it has one, returns a subclass of Orleans' state.</param>
internal sealed record Script(int Seed, bool IsReentrant, bool Stamps, Round[] Rounds)
{
    public const int States = 4;
    private static readonly Act[] Alone = [.. Enum.GetValues<Act>(), Act.Change, Act.Write, Act.Write, Act.Read];
    private static readonly Act[] Overlapping = [Act.Change, Act.Change, Act.Replace, Act.Write, Act.Write, Act.Read, Act.Clear];

    public static Script Generate(int seed)
    {
        Random random = new(seed);
        (bool isReentrant, int favourite) = (random.Next(2) == 0, random.Next(States));
        return new Script(seed, isReentrant, random.Next(2) == 0, [.. Enumerable.Range(0, random.Next(1, 4)).Select(_ => NextRound())]);

        Round NextRound()
        {
            Origin[] all = Enum.GetValues<Origin>();
            Origin[] flows = [Origin.Call, .. random.GetItems(isReentrant ? all : all[1..], random.Next(4))];
            return new Round(flows, [.. Enumerable.Range(0, random.Next(4, 20)).Select(_ => NextStep(flows.Length))], random.Next(3) == 0);
        }

        Step NextStep(int flows) => new(
            random.Next(flows), random.Next(5) == 0 ? random.Next(States) : favourite,
            random.Next(6) == 0 ? random.GetItems(Overlapping, random.Next(2, 6)) : random.GetItems(Alone, 1));
    }
}
