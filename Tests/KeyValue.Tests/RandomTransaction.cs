namespace Quorleans.KeyValue.Tests;

/// <summary>Random transactions: some comparisons are true and some false; some transactions write and some only read.</summary>
internal static class RandomTransaction
{
    /// <param name="sequence">The operation's sequence number.</param>
    /// <param name="keys">Keys of one shard.</param>
    /// <param name="version">The first key's version, or one close to it.</param>
    /// <param name="value">The value to write.</param>
    /// <param name="dice">The random generator.</param>
    /// <param name="deadline">The operation's deadline.</param>
    public static WriteOperation Of(long sequence, string[] keys, long version, string value, int dice, long deadline)
    {
        TransactionCompare[] compares = (dice % 7) switch
        {
            0 => [],
            1 => [Transactions.Exists(keys[0])],
            2 => [Transactions.Missing(keys[0]), Transactions.Version(keys[^1], CompareOperator.Less, 9)],
            3 => [Transactions.Value(keys[0], CompareOperator.Greater, "2")],
            4 => [Transactions.Value(keys[^1], CompareOperator.NotEqual, value), Transactions.Exists(keys[^1])],
            _ => [Transactions.Version(keys[0], CompareOperator.Equal, version)],
        };
        var then = new List<TransactionStep>();
        var otherwise = new List<TransactionStep>();
        for (int i = 0; i < 1 + dice / 7 % 6; i++)
        {
            then.Add(Step(keys[(dice + i) % keys.Length], value, dice / (i + 2) % 20));
            if (i % 2 == 0) otherwise.Add(Step(keys[(dice / 5 + i) % keys.Length], "e" + value, dice / (i + 3) % 23));
        }

        return Transactions.Write(sequence, compares, [.. then], [.. otherwise], deadline: deadline);
    }

    private static TransactionStep Step(string key, string value, int dice) => dice switch
    {
        0 or 1 => Transactions.Put(key, value),
        2 => Transactions.Put(key, $"{value.Length}"),
        3 or 4 => Transactions.Delete(key),
        5 or 6 or 7 or 8 => Transactions.Append(key, value),
        9 or 10 or 11 or 12 or 13 => AnyOf(key, value, dice + value.Length * 31),
        _ => Transactions.Get(key),
    };

    // A patch needs the key's value, so RandomHistory makes those.
    private static readonly OperationInfo[] Uniform =
    [
        .. OperationTable.All.Where(static info =>
            info is { Format: >= KeyValueCodec.UniformVersion, IsStep: true, ValueBytes: null, Kind: not OperationKind.Patch }),
    ];

    /// <summary>An operation from <see cref="OperationTable"/>, so that a new one is tested without a change of this class.</summary>
    public static TransactionStep AnyOf(string key, string value, int dice)
    {
        OperationInfo info = Uniform[dice % Uniform.Length];
        long number = info.Number is null ? 0 : 1 + dice / Uniform.Length % 40;
        bool isNegative = dice % 2 == 1 && info.CheckNumber is { } check && check(-number) is null;
        return Transactions.Step(info.Kind, key, info.Value is null ? "" : value, isNegative ? -number : number);
    }
}
