using Microsoft.Extensions.Logging;
using Orleans.Storage;
using Quorleans.Clerk;

namespace Quorleans.Providers.Storage;

/// <summary>Slows down and logs the failed writes of journaled grains. Thread-safe.</summary>
/// <remarks>
/// Orleans' event sourcing repeats a failed write until it succeeds, and logs nothing. It pauses only while reads fail, too.
/// </remarks>
internal sealed partial class JournalRefusals(TimeProvider time, ILogger logger)
{
    private const int MaxLogged = 100;
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1), LogEvery = TimeSpan.FromMinutes(1);
    private readonly HashSet<GrainId> _logged = [];
    private long _loggedSince = time.GetTimestamp();

    /// <summary>Whether Orleans would repeat a write at once, with the same result.</summary>
    public static bool WouldSpin(Type state, Exception failure) =>
        state.Namespace?.StartsWith(OrleansPrivates.JournalNamespace, StringComparison.Ordinal) == true
        && failure is not (InconsistentStateException or OperationCanceledException or OutOfMemoryException
            or QuorleansStorageException { Error: ClerkError.DeadlineExceeded });

    /// <summary>Logs a failure once a minute for each grain, and waits.</summary>
    public Task PauseAsync(GrainId grain, Exception failure, CancellationToken cancellationToken)
    {
        bool isNew;
        lock (_logged)
        {
            if (time.GetElapsedTime(_loggedSince) >= LogEvery)
            {
                _logged.Clear();
                _loggedSince = time.GetTimestamp();
            }

            isNew = _logged.Count < MaxLogged && _logged.Add(grain);
        }

        if (isNew) LogRefused(logger, grain, failure.Message);
        return Task.Delay(Pause, time, cancellationToken);
    }

    [LoggerMessage(9150, LogLevel.Error, "The journaled grain {Grain} cannot store its events. Orleans repeats the write every second, and "
        + "ConfirmEvents waits. If an event is the cause, correct the code and restart the silo, which drops unconfirmed events. {Cause}")]
    private static partial void LogRefused(ILogger logger, GrainId grain, string cause);
}
