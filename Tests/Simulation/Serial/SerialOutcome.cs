using System.Globalization;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Simulation;

/// <summary>One write of a key. Its version is known when its shard has executed it, which may be after the decision.</summary>
internal sealed class SerialWrite
{
    private const long Unknown = long.MaxValue;

    internal long Version { get; set; } = Unknown;

    public override string ToString() => Version == Unknown ? "?" : Version.ToString(CultureInfo.InvariantCulture);
}

/// <summary>The model's result of one operation.</summary>
/// <param name="Step">The operation.</param>
/// <param name="Found">As in <see cref="TxnStepResult"/>.</param>
internal sealed record SerialStep(TransactionStep Step, bool Found)
{
    internal string Output { get; init; } = "";

    /// <summary>The write whose version it returns; null for version 0.</summary>
    internal SerialWrite? Write { get; init; }

    /// <summary>Whether it has made that write.</summary>
    internal bool IsNew { get; init; }

    /// <summary>Why it is impossible, or null.</summary>
    internal ClerkError? Error { get; init; }

    public override string ToString() => Error?.ToString() ?? $"{Found} '{Output}'@{Write?.ToString() ?? "0"}";
}

/// <summary>The model's result of a transaction.</summary>
/// <param name="Holds">Whether its comparisons are true.</param>
/// <param name="Steps">The results of the selected list.</param>
/// <param name="After">The state afterwards; unchanged if an operation is impossible.</param>
internal sealed record SerialOutcome(bool Holds, IReadOnlyList<SerialStep> Steps, SerialState After)
{
    internal bool IsImpossible => Steps.Any(static step => step.Error is not null);

    public override string ToString() => $"{Holds} [{string.Join(", ", Steps)}]";
}
