using System.Globalization;

namespace Quorleans.Providers;

/// <summary>The effect that a deployment would have on stored data.</summary>
public enum ClassProblemKind
{
    /// <summary>The read fails, so the grain does not activate or the event is not delivered.</summary>
    Unreadable,

    /// <summary>The next write erases a stored member, or a name has moved to another id and takes its value along.</summary>
    LosesMember,

    /// <summary>A stored number has another name in its enum than in the deployed build.</summary>
    ChangedEnum,

    /// <summary>No grain reads the state: the build lacks its grain type, or has another ServiceId or KeyPrefix.</summary>
    NoGrainClass,

    /// <summary>In <see cref="ClassReport.Notes"/>: a value is read by an inference, such as a rename without an attribute.</summary>
    Inferred,

    /// <summary>In <see cref="ClassReport.Notes"/>: the build does not know a stored member, and its writes keep it.</summary>
    Carried,

    /// <summary>No silo would deliver a waiting event, because the build lacks its stream provider.</summary>
    NoStreamProvider,
}

/// <summary>One finding of a <see cref="ClassReport"/>.</summary>
public sealed class ClassProblem
{
    internal ClassProblem(ClassProblemKind kind, string message) => (Kind, Message) = (kind, message);

    /// <summary>Its effect.</summary>
    public ClassProblemKind Kind { get; }

    /// <summary>The class or member, and the way out.</summary>
    public string Message { get; }

    /// <summary>The number of states or events that have it.</summary>
    public long Count { get; internal set; }

    /// <summary>The first five of their grains or streams.</summary>
    public IReadOnlyList<string> Samples { get; internal set; } = [];

    /// <summary>All of it in one line.</summary>
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Kind}: {Count}, such as {string.Join(", ", Samples)}. {Message}");
}

/// <summary>The result of reading a store with the classes of a build.</summary>
public sealed class ClassReport
{
    internal ClassReport()
    {
    }

    /// <summary>The number of stored states, without cleared ones.</summary>
    public long States { get; internal set; }

    /// <summary>Those of them that were not read, because neither the grain nor the record names their class.</summary>
    public long SkippedStates { get; internal set; }

    /// <summary>The number of events that wait in an outbox or a queue, or are set aside.</summary>
    public long Events { get; internal set; }

    /// <summary>The findings; empty if the build reads everything as it was written. Those after 200 are counted together.</summary>
    public IReadOnlyList<ClassProblem> Problems { get; internal set; } = [];

    /// <summary>The inferred renames and values, and the members that the build keeps without knowing them.</summary>
    public IReadOnlyList<ClassProblem> Notes { get; internal set; } = [];

    /// <summary>A summary, and a line for each problem and note.</summary>
    public override string ToString() => string.Join(Environment.NewLine, Problems.Concat(Notes).Prepend<object>(string.Create(
        CultureInfo.InvariantCulture, $"States: {States} ({SkippedStates} skipped). Events: {Events}. Problems: {Problems.Count}.")));
}
