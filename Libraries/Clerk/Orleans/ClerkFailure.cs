using System.Runtime.ExceptionServices;

namespace Quorleans.Clerk;

/// <summary>The form in which a <see cref="ClerkException"/> leaves a silo. Its own project does not know Orleans, which therefore could not write it.</summary>
[GenerateSerializer, Alias("Quorleans.ClerkFailure")]
internal struct ClerkFailure
{
    /// <summary>The number of the <see cref="ClerkError"/>.</summary>
    [Id(0)]
    public int Error;

    /// <summary>The number of the <see cref="OperationOutcome"/>.</summary>
    [Id(1)]
    public int Outcome;

    /// <summary>The message.</summary>
    [Id(2)]
    public string Message;

    /// <summary>The stack trace, or null.</summary>
    [Id(3)]
    public string? StackTrace;
}

/// <summary>Converts a <see cref="ClerkException"/> to a <see cref="ClerkFailure"/> and back.</summary>
[RegisterConverter]
internal sealed class ClerkFailureConverter : IConverter<ClerkException, ClerkFailure>
{
    /// <inheritdoc/>
    public ClerkException ConvertFromSurrogate(in ClerkFailure surrogate)
    {
        ClerkException exception = new((ClerkError)surrogate.Error, (OperationOutcome)surrogate.Outcome, surrogate.Message);
        if (surrogate.StackTrace is { } trace) ExceptionDispatchInfo.SetRemoteStackTrace(exception, trace);
        return exception;
    }

    /// <inheritdoc/>
    public ClerkFailure ConvertToSurrogate(in ClerkException value) =>
        new() { Error = (int)value.Error, Outcome = (int)value.Outcome, Message = value.Message, StackTrace = value.StackTrace };
}
