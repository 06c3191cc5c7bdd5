using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>The reason why a batch or an operation is refused; <c>default</c> if it is valid.</summary>
/// <param name="Reason">The kind of error.</param>
/// <param name="Message">The error message.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ValidationError(ValidationReason Reason, string? Message)
{
    /// <summary>Whether there is an error.</summary>
    public bool IsError => Reason != ValidationReason.None;

    /// <inheritdoc/>
    public override string ToString() => IsError ? $"{Reason}: {Message}" : "valid";
}
