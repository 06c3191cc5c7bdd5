using System.ComponentModel;

namespace Quorleans.GrainInterfaces;

/// <summary>
/// A grain that is bound to a node was called while no active silo hosts that node. The call was not delivered, so it had no effect.
/// </summary>
/// <remarks>
/// It is not derived from <c>OrleansException</c>, because Orleans retries those three times with back-off if placement throws them. That would delay
/// the caller by 330 to 600 ms instead of about one. Earlier programs know it by its alias.
/// </remarks>
[GenerateSerializer, Alias("Quorleans.HomeUnavailableException")]
#pragma warning disable CS0618 // A program that catches the earlier name must still catch it.
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class NodeUnavailableException : HomeUnavailableException
#pragma warning restore CS0618
{
    /// <summary>Creates the exception.</summary>
    public NodeUnavailableException() { }

    /// <summary>Creates the exception.</summary>
    public NodeUnavailableException(string message) : base(message) { }

    /// <summary>Creates the exception.</summary>
    public NodeUnavailableException(string message, Exception innerException) : base(message, innerException) { }

    private NodeUnavailableException(string message, string node) : base(message) => Node = node;

    /// <summary>The name of the node.</summary>
    [Id(0)]
    public override string Node { get; } = "";

    /// <summary>Creates the exception for a node that no active silo hosts.</summary>
    /// <param name="node">The node's name.</param>
    /// <param name="grain">The grain that was called.</param>
    public static new NodeUnavailableException NodeIsNotUp(string node, string grain) =>
        new($"Node '{node}' is not up, so '{grain}' cannot be called. Start the node, or ask another replica.", node);
}
