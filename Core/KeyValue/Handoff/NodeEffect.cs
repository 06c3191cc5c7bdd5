using System.ComponentModel;

namespace Quorleans.KeyValue.Handoff;

/// <summary>The kinds of steps by which a node follows the map. None needs an acknowledgement, because the node repeats missing ones.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum NodeEffectKind
{
    /// <summary>Send <see cref="NodeEffect.Report"/> to the controller. It is idempotent.</summary>
    Report,

    /// <summary>Create this node's replica of <see cref="NodeEffect.Place"/> as one of the group's first members, then call <see cref="NodeReconciler.Step"/> again.</summary>
    Begin,

    /// <summary>Start driving the group's hand-offs, and set the group's clock forward to the controller's time.</summary>
    Drive,

    /// <summary>
    /// Stop driving the group and remove this node's replica of it. Then send the controller the result of
    /// <see cref="NodeReconciler.Cleaned"/>.
    /// </summary>
    End,
}

/// <summary>A step by which a node follows the map.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct NodeEffect
{
    /// <summary>The kind of step.</summary>
    public required NodeEffectKind Kind { get; init; }

    /// <summary>The group; default if the step concerns the node.</summary>
    public GroupPlace Place { get; init; }

    /// <summary>Report: the report.</summary>
    public ControllerCommand? Report { get; init; }
}
