namespace Quorleans.Linearizability;

/// <summary>The outcome of an operation on a key. The names are those of the store's statuses.</summary>
public enum EffectStatus
{
    /// <summary>It was executed.</summary>
    Ok,

    /// <summary>There is no value, and nothing changed.</summary>
    NotFound,

    /// <summary>A condition was not met, and nothing changed.</summary>
    CompareFailed,

    /// <summary>It failed, and with it its whole transaction: the value is not a number.</summary>
    NotANumber,

    /// <summary>It failed, and with it its whole transaction: the result does not fit into 64 bits.</summary>
    Overflow,
}

/// <summary>The effect of an operation on a key (<see cref="OperationModels.Execute"/>).</summary>
public readonly record struct Effect
{
    /// <summary>There is no value.</summary>
    public static readonly Effect NotFound = new() { Status = EffectStatus.NotFound };

    /// <summary>The outcome.</summary>
    public EffectStatus Status { get; private init; }

    /// <summary>The key's value afterwards; null: none.</summary>
    public string? Next { get; private init; }

    /// <summary>The value that the operation returns; null: none.</summary>
    public string? Output { get; private init; }

    /// <summary>Whether a key that expires still does so afterwards.</summary>
    public bool KeepsExpiry { get; private init; }

    /// <summary>Whether the operation, and with it its transaction, failed.</summary>
    public bool IsFailure => Status > EffectStatus.CompareFailed;

    /// <summary>The output in a history (<see cref="TransactionStep.Output"/>): the empty text if the operation was executed and returns no value.</summary>
    internal string? Recorded => Status == EffectStatus.Ok ? Output ?? "" : null;

    /// <summary>The key has a new value, which does not expire.</summary>
    public static Effect Set(string value, string? output = null) => new() { Next = value, Output = output };

    /// <summary>The key's value has changed. If it expires, it does so at the same time as before.</summary>
    public static Effect Update(string value, string? output = null) => new() { Next = value, Output = output, KeepsExpiry = true };

    /// <summary>The key has no value any more.</summary>
    public static Effect Remove(string? output = null) => new() { Output = output };

    /// <summary>The operation's condition was not met.</summary>
    public static Effect NotMet(string? old) => Fail(EffectStatus.CompareFailed, old);

    /// <summary>Nothing changed, for this reason.</summary>
    public static Effect Fail(EffectStatus status, string? old) => new() { Status = status, Next = old };
}
