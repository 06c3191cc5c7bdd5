using System.ComponentModel;

namespace Quorleans.GrainInterfaces;

/// <summary>The earlier name of <see cref="NodeUnavailableException"/>, for programs that catch or create it.</summary>
[Obsolete($"Use {nameof(NodeUnavailableException)}.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public class HomeUnavailableException : Exception
{
    /// <summary>Creates the exception.</summary>
    public HomeUnavailableException() { }

    /// <summary>Creates the exception with a message.</summary>
    public HomeUnavailableException(string message) : base(message) { }

    /// <summary>Creates the exception with a message and its cause.</summary>
    public HomeUnavailableException(string message, Exception innerException) : base(message, innerException) { }

    /// <summary>The name of the node; empty if it is not known.</summary>
    public virtual string Node => "";

    /// <inheritdoc cref="NodeUnavailableException.NodeIsNotUp"/>
    public static HomeUnavailableException NodeIsNotUp(string node, string grain) => NodeUnavailableException.NodeIsNotUp(node, grain);
}
