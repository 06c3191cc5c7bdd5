using Quorleans.Clerk;

namespace Quorleans.Client.Commands;

/// <summary>Turns a command's exception into one line on standard error and an exit status.</summary>
internal static class FailureReport
{
    private const string DidNotHappen = "did not happen";
    private const string OutcomeUnknown = "outcome unknown";

    /// <summary>Runs a command and reports its failure.</summary>
    /// <param name="output">Receives the error message.</param>
    /// <param name="outcomeHint">For a command that changes something: how to find out whether it did. The message then says what is known.</param>
    /// <param name="command">The command.</param>
    /// <returns>Its exit status.</returns>
    public static async Task<int> GuardAsync(ClientOutput output, string? outcomeHint, Func<Task<int>> command)
    {
        try
        {
            return await command();
        }
        catch (ClientException e)
        {
            output.WriteError(e.Message);
            return e.ExitCode;
        }
        catch (Archive.ArchiveException e)
        {
            output.WriteError(e.Message);
            return ExitCode.Error;
        }
        catch (ClerkException e)
        {
            output.WriteError(outcomeHint is null ? e.Message : WithOutcome(e, outcomeHint));
            return ExitCode.Error;
        }
        catch (OperationCanceledException)
        {
            output.WriteError(outcomeHint is null ? "cancelled" : $"cancelled; {Unknown(outcomeHint)}");
            return ExitCode.Error;
        }
        catch (UnauthorizedAccessException e)
        {
            output.WriteError(e.Message);
            return ExitCode.Error;
        }
        catch (IOException e) when (IsBrokenPipe(e))
        {
            // The reader of the output has closed it, as in `scan | head`.
            return ExitCode.Error;
        }
        catch (OrleansException e)
        {
            string message = $"a call to the cluster failed: {CallFailure.Describe(e)}";
            output.WriteError(outcomeHint is null ? message : $"{message} ({Unknown(outcomeHint)})");
            return ExitCode.Error;
        }
        catch (Exception e) when (e is ShardControllerException or MembershipException or JobsException or TimeoutException)
        {
            output.WriteError(e.Message);
            return ExitCode.Error;
        }
#pragma warning disable CA1031 // The last line of defence: a user gets one line, never a stack trace.
        catch (Exception e)
#pragma warning restore CA1031
        {
            output.WriteError($"{e.GetType().Name}: {e.Message}");
            return ExitCode.Error;
        }
    }

    /// <summary>Whether the reader of the output has closed it.</summary>
    public static bool IsBrokenPipe(IOException e)
    {
        const int EPipe = 32;
        return e.HResult == EPipe || e.Message.Contains("Broken pipe", StringComparison.Ordinal);
    }

    private static string WithOutcome(ClerkException e, string hint)
    {
        string outcome = e.Outcome == OperationOutcome.DidNotHappen ? DidNotHappen : OutcomeUnknown;
        if (e.Message.Contains(outcome, StringComparison.OrdinalIgnoreCase)) return e.Message;

        // The Clerk's own sentence about an unknown outcome lacks the hint.
        string message = e.Message.Replace(" Whether it happened is not known.", "", StringComparison.Ordinal).TrimEnd('.', ' ');
        return e.Outcome == OperationOutcome.DidNotHappen
            ? $"{message} (it {DidNotHappen})"
            : $"{message} ({Unknown(hint)})";
    }

    private static string Unknown(string hint) => $"{OutcomeUnknown}: the operation may have been executed, or may still be; {hint}";
}
