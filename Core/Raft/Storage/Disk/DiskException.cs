using System.ComponentModel;

namespace Quorleans.Raft.Storage;

/// <summary>A disk operation failed. The state of the file is unknown, and the operation is never retried.</summary>
public class DiskException : IOException
{
    /// <summary>Creates the exception.</summary>
    public DiskException() { }

    /// <summary>Creates the exception with a message.</summary>
    public DiskException(string message) : base(message) { }

    /// <summary>Creates the exception with a message and its cause.</summary>
    public DiskException(string message, Exception? inner) : base(message, inner) { }

    /// <summary>Creates the exception for an operation on a path.</summary>
    /// <param name="operation">The failed operation, such as <c>fdatasync</c>.</param>
    /// <param name="path">The file or directory.</param>
    /// <param name="errno">The system's error number, 0 if unknown.</param>
    public DiskException(string operation, string path, int errno, Exception? inner = null)
        : base($"{operation} of '{path}' failed: {Describe(errno, inner)}.", inner)
    {
        Operation = operation;
        Path = path;
        Errno = errno;
    }

    /// <summary>The failed operation.</summary>
    public string Operation { get; } = "";

    /// <summary>The file or directory.</summary>
    public string Path { get; } = "";

    /// <summary>The system's error number, 0 if unknown.</summary>
    public int Errno { get; }

    private static string Describe(int errno, Exception? inner) =>
        errno != 0 ? $"{System.Runtime.InteropServices.Marshal.GetPInvokeErrorMessage(errno)} (errno {errno})"
        : inner?.Message.TrimEnd('.') ?? "unknown error";
}

/// <summary>No space or quota is left. Nothing is damaged. The operation may be retried when there is space.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class DiskFullException : DiskException
{
    /// <summary>Creates the exception.</summary>
    public DiskFullException() { }

    /// <summary>Creates the exception with a message.</summary>
    public DiskFullException(string message) : base(message) { }

    /// <summary>Creates the exception with a message and its cause.</summary>
    public DiskFullException(string message, Exception? inner) : base(message, inner) { }

    /// <summary>Creates the exception for an operation on a path.</summary>
    /// <param name="operation">The failed operation.</param>
    /// <param name="path">The file or directory.</param>
    /// <param name="errno">The system's error number.</param>
    /// <param name="inner">The exception that caused it.</param>
    public DiskFullException(string operation, string path, int errno, Exception? inner = null) : base(operation, path, errno, inner) { }
}
