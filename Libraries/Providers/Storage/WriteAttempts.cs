using Quorleans.Clerk;

namespace Quorleans.Providers.Storage;

/// <summary>The attempts of one write of a state, and their limits. A struct saves an allocation; a change of a copy is lost.</summary>
internal struct WriteAttempts
{
    /// <summary>How often a write gets no response or loses a race, at most. Each attempt may take the Clerk's whole timeout.</summary>
    private const int MaxFailures = 3;

    /// <summary>How often a write is planned, at most. Builds, other holders of unique values and new indexes make plans fail.</summary>
    private const int MaxPlans = 30;

    private int _plans;
    private int _failures;

    /// <summary>Whether any attempt got no response. It may still arrive, so no error may say that the write did not happen.</summary>
    public bool IsOpen { get; private set; }

    /// <summary>Identifies the indexes that were known when the latest attempt began.</summary>
    public string? CatalogToken { get; private set; }

    /// <summary>The error of the latest attempt, if its outcome is unknown.</summary>
    public ClerkException? NoResponse { get; private set; }

    /// <summary>The error of the latest attempt, if a unique value was in use. An earlier attempt may have stored that value.</summary>
    public UniqueIndexException? Violation { get; private set; }

    public readonly bool IsRetry => _plans > 1;

    public readonly bool AreUsedUp => _failures >= MaxFailures;

    public void Begin(string? catalogToken)
    {
        _plans++;
        CatalogToken = catalogToken;
        NoResponse = null;
        Violation = null;
    }

    public void OnNoResponse(ClerkException error)
    {
        _failures++;
        IsOpen = true;
        NoResponse = error;
    }

    public void OnViolation(UniqueIndexException error) => Violation = error;

    public void OnLostRace() => _failures++;

    /// <summary>Returns the error of a write that has reached a limit; null if another attempt may follow.</summary>
    public readonly (ClerkError Error, string Problem)? FindReasonToStop()
    {
        if (NoResponse is { } last && AreUsedUp) return (last.Error, last.Message);
        if (_plans >= MaxPlans) return (ClerkError.Busy, "Its indexes keep changing. Try again.");
        return null;
    }
}
