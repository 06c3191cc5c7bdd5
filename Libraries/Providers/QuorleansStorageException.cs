using Quorleans.Clerk;

namespace Quorleans.Providers;

/// <summary>
/// The store could not read or write a grain's state, a reminder or the events of a stream. <see cref="Error"/> is the cause, and
/// <see cref="Outcome"/> tells whether a write may have taken effect. Orleans passes the exception to the grain, and to callers on other
/// silos and clients.
/// </summary>
/// <remarks>Conflicting writes throw <see cref="Orleans.Storage.InconsistentStateException"/>, not this exception.</remarks>
[GenerateSerializer]
[Alias("quorleans.StorageException")]
public sealed class QuorleansStorageException : OrleansException
{
    private static readonly MinuteLimit StackTraces = new(TimeProvider.System);

    // An exception from a silo of an earlier version lacks both fields. Their defaults then mean an unknown outcome.
    [Id(0)]
    private readonly int _error;

    [Id(1)]
    private readonly bool _didNotHappen;

    [NonSerialized]
    private readonly bool _isOneOfMany;

    /// <summary>Creates the exception.</summary>
    public QuorleansStorageException() { }

    /// <summary>Creates the exception with a message.</summary>
    public QuorleansStorageException(string message) : base(message) { }

    /// <summary>Creates the exception with a message and a cause.</summary>
    public QuorleansStorageException(string message, Exception innerException) : base(message, innerException) { }

    /// <summary>Creates the exception with its <see cref="Error"/> and <see cref="Outcome"/>.</summary>
    /// <param name="outcome">Whether a write may have taken effect.</param>
    public QuorleansStorageException(ClerkError error, OperationOutcome outcome, string message) : base(message)
    {
        (_error, _didNotHappen) = ((int)error, outcome == OperationOutcome.DidNotHappen);
        _isOneOfMany = error is ClerkError.Busy or ClerkError.DeadlineExceeded && !StackTraces.TryPass(out _);
    }

    /// <summary>
    /// The cause: the store's own error, <see cref="ClerkError.ValueTooLarge"/> for a state or events above the limit, or
    /// <see cref="ClerkError.Invalid"/> for a state that would not be read back and for a record that cannot be read.
    /// </summary>
    public ClerkError Error => (ClerkError)_error;

    /// <summary>Whether a write may have taken effect. <see cref="OperationOutcome.DidNotHappen"/> for reads.</summary>
    public OperationOutcome Outcome => _didNotHappen ? OperationOutcome.DidNotHappen : OperationOutcome.Unknown;

    /// <summary>
    /// The stack trace. Of the errors <see cref="ClerkError.Busy"/> and <see cref="ClerkError.DeadlineExceeded"/>, only the first hundred
    /// in a minute have one. Orleans logs each error up to four times, and in a peak the stack traces would take most of the CPU time.
    /// </summary>
    public override string? StackTrace => _isOneOfMany ? "   (no stack trace, because many operations fail)" : base.StackTrace;
}
