using Quorleans.Clerk;

namespace Quorleans.Providers.Storage;

/// <summary>Creates the error of a state's write.</summary>
internal static class WriteFailure
{
    private const string NotWritten = " The state was not written.";
    private static readonly string[] StepOutcomes = [" Whether it happened is not known.", " It did not happen.", NotWritten];

    /// <summary>Ends the message with the outcome for the state.</summary>
    /// <remarks>The problem may tell the outcome of one step, such as a write to a catalog. That can differ, so it is left out.</remarks>
    public static QuorleansStorageException Create(ClerkError error, OperationOutcome outcome, string problem)
    {
        foreach (string sentence in StepOutcomes) problem = problem.Replace(sentence, "", StringComparison.Ordinal);
        string effect = outcome == OperationOutcome.DidNotHappen ? NotWritten : " The state may have been written nevertheless.";
        return new(error, outcome, problem + effect);
    }
}
