using System.ComponentModel;

namespace Quorleans.KeyValue.Handoff;

/// <summary>The kinds of steps that a driver requests from its host. None needs an acknowledgement, because the driver repeats lost ones.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum HandoffEffectKind
{
    /// <summary>Propose <see cref="HandoffEffect.Payload"/> to the own group, not before <see cref="HandoffEffect.NotBeforeMs"/> in log time.</summary>
    Propose,

    /// <summary>Query <see cref="HandoffEffect.Payload"/> at the <see cref="HandoffEffect.Peer"/>'s leader, and hand the answer to <see cref="HandoffDriver.Answered"/>.</summary>
    Pull,

    /// <summary>Notify the <see cref="HandoffEffect.Peer"/>'s leader, so that it pulls at once (<see cref="HandoffDriver.Poked"/>). This only saves time.</summary>
    Poke,

    /// <summary>Report to the controller that the move is committed.</summary>
    ReportCommitted,

    /// <summary>Report to the controller that the move is aborted.</summary>
    ReportAborted,

    /// <summary>Delay each write to the move's shard by <see cref="HandoffEffect.DelayMs"/>; 0: no more.</summary>
    SlowWrites,

    /// <summary>Log <see cref="HandoffEffect.Text"/> as an alarm.</summary>
    Alarm,
}

/// <summary>A step that a driver requests from its host.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct HandoffEffect
{
    /// <summary>The kind of step.</summary>
    public required HandoffEffectKind Kind { get; init; }

    /// <summary>The move.</summary>
    public required ShardMove Move { get; init; }

    /// <summary>Propose, Pull: the bytes.</summary>
    public ReadOnlyMemory<byte> Payload { get; init; }

    /// <summary>Propose: the entry's log time must not be earlier, in milliseconds.</summary>
    public long NotBeforeMs { get; init; }

    /// <summary>Pull, Poke: the other group.</summary>
    public GroupRef Peer { get; init; }

    /// <summary>SlowWrites: milliseconds.</summary>
    public int DelayMs { get; init; }

    /// <summary>Alarm: the problem and its remedy.</summary>
    public string? Text { get; init; }

    /// <summary>ReportCommitted, ReportAborted: the report to the controller.</summary>
    public ControllerCommand Report => new MoveOverCommand(Move.Shard, Move.Id, Kind == HandoffEffectKind.ReportCommitted);
}
