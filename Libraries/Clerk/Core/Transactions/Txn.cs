using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>
/// A transaction. If all comparisons are true, one list of operations runs, otherwise another, in one atomic step.
/// Immutable and reusable.
/// <code>
/// Txn take = Txn.If(When.Missing("{job7}owner"), When.Version("{job7}state", 3))
///     .Then(Do.Put("{job7}owner", "n2"), Do.Append("{job7}log", "taken;"))
///     .Else(Do.Get("{job7}owner"));
/// TxnResult result = await clerk.TransactAsync(take);
/// </code>
/// Operations run in order, and each sees the effects of the earlier ones. The keys may be in any shards. A transaction is faster if they share one, as keys with the same <c>{tag}</c> do (<see cref="ShardFunction.HashTag"/>).
/// </summary>
public sealed class Txn
{
    private readonly TransactionCompare[] _compares;
    private readonly TransactionStep[] _then;
    private readonly TransactionStep[] _else;
    private byte[]? _encoded;

    private Txn(TransactionCompare[] compares, TransactionStep[] then, TransactionStep[] otherwise)
    {
        (_compares, _then, _else) = (compares, then, otherwise);
        IsReadOnly = OnlyReads(then) && OnlyReads(otherwise);
    }

    /// <summary>Whether both lists only read. Such a transaction is logged only if keys of several shards keep changing.</summary>
    public bool IsReadOnly { get; }

    /// <summary>The comparisons. If all are true, <see cref="ThenSteps"/> run.</summary>
    public ReadOnlySpan<TransactionCompare> Compares => _compares;

    /// <summary>The operations that run if all comparisons are true.</summary>
    public ReadOnlySpan<TransactionStep> ThenSteps => _then;

    /// <summary>The operations that run otherwise.</summary>
    public ReadOnlySpan<TransactionStep> ElseSteps => _else;

    /// <summary>Begins a transaction with comparisons.</summary>
    /// <param name="compares">Comparisons, created with <see cref="When"/>. Without any, <see cref="ThenSteps"/> run.</param>
    public static Txn If(params ReadOnlySpan<TransactionCompare> compares) => new(compares.ToArray(), [], []);

    /// <summary>Creates a transaction without a condition.</summary>
    /// <param name="steps">Operations, created with <see cref="Do"/>.</param>
    public static Txn Of(params ReadOnlySpan<TransactionStep> steps) => new([], steps.ToArray(), []);

    /// <summary>Adds operations that run if all comparisons are true.</summary>
    /// <param name="steps">Operations, created with <see cref="Do"/>.</param>
    public Txn Then(params ReadOnlySpan<TransactionStep> steps) => new(_compares, [.. _then, .. steps], _else) { HasVersions = HasVersions };

    /// <summary>Adds operations that run if a comparison is false.</summary>
    /// <param name="steps">Operations, created with <see cref="Do"/>.</param>
    public Txn Else(params ReadOnlySpan<TransactionStep> steps) => new(_compares, _then, [.. _else, .. steps]) { HasVersions = HasVersions };

    /// <summary>
    /// The same transaction without the versions of the keys that it writes: they may be 0 in the result. If its keys are in several shards, it is answered one round trip earlier, when it is decided. Until all shards have executed it, other
    /// operations on its keys wait.
    /// </summary>
    public Txn WithoutVersions() => new(_compares, _then, _else) { HasVersions = false };

    internal bool HasVersions { get; private init; } = true;

    internal HotShard? Hot { get; private init; }

    /// <summary>The same, complete transaction with a primary of the caller's choice.</summary>
    internal Txn DecidedIn(HotShard shard) => new(_compares, _then, _else) { HasVersions = HasVersions, Hot = shard };

    internal byte[] Encode() => _encoded ??= TransactionCodec.Encode(_compares, _then, _else);

    private static bool OnlyReads(TransactionStep[] steps)
    {
        foreach (ref readonly TransactionStep step in steps.AsSpan())
            if (step.Kind != OperationKind.Get) return false;
        return true;
    }
}
