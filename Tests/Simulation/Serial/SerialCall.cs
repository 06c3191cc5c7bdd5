using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Simulation;

/// <summary>An operation of a caller, and its place in the serial order.</summary>
/// <param name="operation">The operation.</param>
/// <param name="client">The Clerk that runs it.</param>
/// <param name="callUs">The time of the call.</param>
/// <param name="firstState">The number of the state at that time.</param>
internal sealed class SerialCall(ClerkOperation operation, ClientId client, long callUs, int firstState)
{
    internal ClerkOperation Operation => operation;

    internal ClientId Client => client;

    internal long CallUs => callUs;

    internal int FirstState => firstState;

    /// <summary>The operation as a transaction. A scan has none.</summary>
    internal Txn Transaction => operation.Transaction
        ?? Txn.Of(new TransactionStep(operation.Kind, operation.Key, operation.Value) { Number = operation.Number });

    /// <summary>The model's result at the entry that decided it; null if there is no such entry.</summary>
    internal SerialOutcome? Decided { get; set; }

    /// <summary>Whether its caller got an answer that rules out a later effect.</summary>
    internal bool IsOver { get; set; }

    /// <summary>Whether the operation's result is that of the model, with its values, versions and error.</summary>
    internal bool Matches(SerialOutcome outcome)
    {
        if (operation.Error is { } error) return outcome.Steps.Any(step => step.Error == error);
        TxnResult result = Result;
        if (outcome.IsImpossible || outcome.Holds != result.Succeeded || outcome.Steps.Count != result.Steps.Count) return false;
        return outcome.Steps.Zip(result.Steps).All(pair =>
            pair.First.Found == pair.Second.Found && pair.First.Output == SerialState.Text(pair.Second.Value)
            && (pair.Second.Version == (pair.First.Write?.Version ?? 0)
                || (pair.Second.Version == 0 && MayLackVersion(outcome, pair.First))));
    }

    internal string DescribeResult() =>
        operation.Error?.ToString() ?? $"{Result.Succeeded} [{string.Join(", ", Result.Steps.Select(Show))}]";

    public override string ToString()
    {
        Txn sent = Transaction;
        string compares = string.Join(", ", sent.Compares.ToArray().Select(Show));
        return $"if [{compares}] then [{Show(sent.ThenSteps)}] else [{Show(sent.ElseSteps)}]";
    }

    private TxnResult Result => operation.ResultTransaction ?? new TxnResult(
        true, [new TxnStepResult(operation.Kind, operation.Key, operation.ResultFlag, operation.ResultVersion, operation.ResultValue)]);

    private bool MayLackVersion(SerialOutcome outcome, SerialStep of) => !Transaction.HasVersions
        && outcome.Steps.Any(other => other.Step.Kind != OperationKind.Get && other.Step.Key.Span.SequenceEqual(of.Step.Key.Span));

    private static string Show(TxnStepResult step) => $"{step.Found} '{SerialState.Text(step.Value)}'@{step.Version}";

    private static string Show(TransactionCompare compare) =>
        $"{SerialState.Text(compare.Key)} {compare.Target} {compare.Operator} {compare.Version} '{SerialState.Text(compare.Value)}'";

    private static string Show(ReadOnlySpan<TransactionStep> steps) => string.Join(", ", steps.ToArray().Select(static step =>
        $"{step.Kind} {SerialState.Text(step.Key)} {step.Number}"
        + (step.Kind == OperationKind.GrantLease || ValuePatch.Is(step.Kind) ? "" : $" '{SerialState.Text(step.Value)}'")));
}
