using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Quorleans.KeyValue;

namespace Quorleans.Client.Transactions;

/// <summary>Reads the words of an operation on a key, as <see cref="OperationInfo.Usage"/> describes them.</summary>
internal static class OperationArguments
{
    /// <summary>The operations that transactions may contain.</summary>
    public static OperationInfo[] Steps { get; } =
        [.. OperationTable.All.Where(info => info is { IsStep: true, ValueBytes: null, Kind: not OperationKind.Patch })];

    /// <summary>Their usage, for help texts.</summary>
    public static string StepUsage { get; } = string.Join(", ", Steps.Select(info => info.Usage));

    /// <summary>Reads an operation.</summary>
    /// <param name="info">The operation.</param>
    /// <param name="words">Its command, its key and its arguments.</param>
    /// <param name="operation">The operation.</param>
    /// <param name="problem">The error, if there is one.</param>
    public static bool TryParse(OperationInfo info, IReadOnlyList<string> words, out TransactionStep operation, [NotNullWhen(false)] out string? problem)
    {
        operation = default;
        int numberAt = info.Number is null ? 0 : 2, valueAt = info.Value is null ? 0 : 2 + (numberAt > 0 ? 1 : 0);
        int count = 2 + (numberAt > 0 ? 1 : 0) + (valueAt > 0 ? 1 : 0);
        bool hasDefault = info.DefaultNumber is not null && words.Count == count - 1;
        problem = words.Count == count || hasDefault ? null : $"usage: {info.Usage}";
        long number = info.DefaultNumber ?? 0;
        if (problem is null && numberAt > 0 && !hasDefault && info.Kind != OperationKind.PutLeased && !long.TryParse(words[numberAt], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out number))
            problem = $"{info.Number} must be a whole number; '{words[numberAt]}' is not";
        if (problem is not null) return false;
        if (numberAt > 0 && info.Kind == OperationKind.PutLeased) number = Commands.LeaseCommand.Parse(words[numberAt]);
        ReadOnlyMemory<byte> value = info.Value is null ? default : ShellArguments.ToBytes(words[^1]);
        operation = new TransactionStep(info.Kind, ShellArguments.ToBytes(words[1]), value) { Number = number };
        return true;
    }
}
