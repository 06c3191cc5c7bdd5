using System.Globalization;
using System.Numerics;

namespace Quorleans.Linearizability;

/// <summary>The kinds of operations in histories. <see cref="OperationModels"/> has their effects.</summary>
public enum OperationKind
{
    /// <summary>Reads.</summary>
    Get,

    /// <summary>Sets.</summary>
    Put,

    /// <summary>Adds to the end of the old value, or of the empty string.</summary>
    Append,

    /// <summary>Sets if the value is the expected one.</summary>
    Cas,

    /// <summary>Removes.</summary>
    Delete,

    /// <summary>Compares keys and runs one of two lists of operations.</summary>
    Txn,

    /// <summary>Adds to a number. This and all following kinds occur only in transactions.</summary>
    Increment,

    /// <summary>Sets if there is no value.</summary>
    PutIfAbsent,

    /// <summary>Appends unless the value would become longer than a limit.</summary>
    AppendLimited,

    /// <summary>Reads and removes.</summary>
    GetAndDelete,
}

/// <summary>
/// The name and the effect of each operation, written independently of the store, so that errors of the store are found: the checker explains histories with these effects, and
/// random tests of the store compare its results with them. A new operation needs a member above and an entry in both methods. The compiler reports a missing one.
/// </summary>
public static class OperationModels
{
    private static readonly OperationKind[] All = Enum.GetValues<OperationKind>();

#pragma warning disable CS8524 // Only a named kind that is missing here is an error (CS8509).
    /// <summary>An operation's name in histories, which is also its name in the store's table of operations.</summary>
    /// <param name="kind">The kind.</param>
    public static string NameOf(OperationKind kind) => kind switch
    {
        OperationKind.Get => "get",
        OperationKind.Put => "put",
        OperationKind.Append => "append",
        OperationKind.Cas => "cas",
        OperationKind.Delete => "delete",
        OperationKind.Txn => "txn",
        OperationKind.Increment => "increment",
        OperationKind.PutIfAbsent => "put-if-absent",
        OperationKind.AppendLimited => "append-limited",
        OperationKind.GetAndDelete => "get-and-delete",
    };

    /// <summary>Executes an operation on a key.</summary>
    /// <param name="kind">The kind; not <see cref="OperationKind.Cas"/> or <see cref="OperationKind.Txn"/>, whose effects depend on more than the key's value.</param>
    /// <param name="old">The key's value; null: none.</param>
    /// <param name="value">The operation's value, or the empty text.</param>
    /// <param name="number">The operation's number, or 0.</param>
    public static Effect Execute(OperationKind kind, string? old, string value, long number) => kind switch
    {
        OperationKind.Get => old is null ? Effect.NotFound : Effect.Update(old, old),
        OperationKind.Put => Effect.Set(value),
        OperationKind.Append => Effect.Update(old + value),
        OperationKind.Delete => old is null ? Effect.NotFound : Effect.Remove(),
        OperationKind.Increment => Add(old, number),
        OperationKind.PutIfAbsent => old is null ? Effect.Set(value) : Effect.NotMet(old),
        OperationKind.AppendLimited => (old + value).Length > number ? Effect.NotMet(old) : Effect.Update(old + value),
        OperationKind.GetAndDelete => old is null ? Effect.NotFound : Effect.Remove(old),
        OperationKind.Cas or OperationKind.Txn => throw new ArgumentException($"The effect of {kind} depends on more than the key's value.", nameof(kind)),
    };
#pragma warning restore CS8524

    /// <summary>Finds an operation by its name.</summary>
    /// <param name="name">The name.</param>
    /// <returns>Null if there is none.</returns>
    public static OperationKind? Find(string name)
    {
        foreach (OperationKind kind in All)
            if (NameOf(kind) == name) return kind;
        return null;
    }

    private static Effect Add(string? old, long amount)
    {
        if (!BigInteger.TryParse(old ?? "0", NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out BigInteger number) || !IsLong(number)) return Effect.Fail(EffectStatus.NotANumber, old);
        BigInteger sum = number + amount;
        string text = sum.ToString(CultureInfo.InvariantCulture);
        return IsLong(sum) ? Effect.Update(text, text) : Effect.Fail(EffectStatus.Overflow, old);
    }

    private static bool IsLong(BigInteger number) => number >= long.MinValue && number <= long.MaxValue;
}
