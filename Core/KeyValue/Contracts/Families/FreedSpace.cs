namespace Quorleans.KeyValue;

/// <summary>Decides which writes a full disk accepts: those of which no step adds data. Replicas and Clerks share the rule.</summary>
/// <remarks>It only admits entries to a log, and has no effect on their result. So it needs no cluster version.</remarks>
internal static class FreedSpace
{
    /// <summary>The flag in the second byte of a state's record that a cleared state lacks.</summary>
    public const byte StateExists = 1;

    /// <summary>Whether an operation of a batch frees space. It may be malformed.</summary>
    public static bool By(scoped in OperationView write) => write.Kind switch
    {
        OperationKind.Transaction => ByTransaction(write.Value, mayOnlyCompare: false),
        OperationKind.GroupTransaction => ByTransaction(GroupTransaction.BodyOf(write.Value), mayOnlyCompare: false),
        OperationKind.CommitStep => ByCommitStep(write),
        OperationKind.CompareAndSet => write.Number > 0 && IsClearedState(write),
        _ => OperationTable.Of(write.Kind).FreesSpace,
    };

    // A deletion in one shard may depend on a comparison in another. If a third shard adds data, it refuses, and the transaction aborts.
    private static bool ByCommitStep(scoped in OperationView write)
    {
        if (write.Number > (long)CommitPhase.Decide) return true;
        return CommitStep.Read(write, out CommitStep step) is null && ByTransaction(step.Body, mayOnlyCompare: true);
    }

    // Either list may run, so both must free space.
    private static bool ByTransaction(ReadOnlySpan<byte> body, bool mayOnlyCompare)
    {
        TransactionReader reader = new(body);
        for (int i = reader.Count(); i > 0; i--)
        {
            if (reader.ReadCompare(out _) is not null) return false;
        }

        int thenSteps = reader.Count();
        if (!ByList(ref reader, thenSteps, body, mayClear: true)) return false;
        int elseSteps = reader.Count();
        if (!ByList(ref reader, elseSteps, body, mayClear: false) || !reader.AtEnd) return false;
        return mayOnlyCompare || thenSteps + elseSteps > 0;
    }

    private static bool ByList(ref TransactionReader reader, int steps, scoped ReadOnlySpan<byte> body, bool mayClear)
    {
        bool hasCleared = false;
        for (int i = 0; i < steps; i++)
        {
            if (reader.ReadStep(out OperationView step) is not null) return false;
            if (OperationTable.Of(step.Kind).FreesSpace) continue;
            if (!mayClear || step.Kind != OperationKind.Put) return false;
            if (hasCleared && KeyFamilies.Of(step.Key).FullDisk == OnFullDisk.WithClears) continue;
            hasCleared = IsClearedState(step) && RequiresKey(body, step.Key);
            if (!hasCleared) return false;
        }

        return true;
    }

    // A record's key ends with "}/NAME". The keys of parts continue after the name, and their values may be any bytes.
    private static bool IsClearedState(scoped in OperationView put) =>
        put.Value is [_, var flags, ..] && (flags & StateExists) == 0
        && KeyFamilies.Of(put.Key).FullDisk == OnFullDisk.Clears
        && put.Key[..put.Key.LastIndexOf((byte)'/')].EndsWith((byte)'}');

    // The clear of a missing state would create a record.
    private static bool RequiresKey(ReadOnlySpan<byte> body, scoped ReadOnlySpan<byte> key)
    {
        TransactionReader reader = new(body);
        for (int i = reader.Count(); i > 0; i--)
        {
            reader.ReadCompare(out TransactionCompareView compare);
            bool expectsVersion = compare is { Target: CompareTarget.Version, Operator: CompareOperator.Equal, Version: > 0 };
            if (expectsVersion && compare.Key.SequenceEqual(key)) return true;
        }

        return false;
    }
}
