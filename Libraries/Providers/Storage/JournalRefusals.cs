using Microsoft.Extensions.Logging;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers.Shapes;

namespace Quorleans.Providers.Storage;

/// <summary>Logs the failed reads and writes of journaled grains, and slows the writes down. Thread-safe.</summary>
/// <remarks>
/// Orleans' event sourcing repeats a failed call until it succeeds, and logs nothing. It pauses only while reads fail, too.
/// </remarks>
internal sealed partial class JournalRefusals(TimeProvider time, ILogger logger)
{
    private const int MaxLogged = 100;
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1), LogEvery = TimeSpan.FromMinutes(1);
    private readonly HashSet<GrainId> _logged = [];
    private long _loggedSince = time.GetTimestamp();

    /// <summary>Whether Orleans would repeat a read or a write, with the same result.</summary>
    public static bool WouldSpin(Type state, Exception failure) =>
        Journals.Owns(state)
        && failure is not (InconsistentStateException or OperationCanceledException or OutOfMemoryException
            or QuorleansStorageException { Error: ClerkError.DeadlineExceeded });

    /// <summary>Logs a failure once a minute for each grain, and waits.</summary>
    public Task PauseAsync(GrainId grain, Exception failure, CancellationToken cancellationToken)
    {
        if (IsDue(grain)) LogRefused(logger, grain, failure.Message);
        return Task.Delay(Pause, time, cancellationToken);
    }

    /// <summary>Logs a failed read once a minute for each grain.</summary>
    public void ReportRead(GrainId grain, Exception failure)
    {
        if (IsDue(grain)) LogUnreadable(logger, grain, failure.Message);
    }

    private bool IsDue(GrainId grain)
    {
        lock (_logged)
        {
            if (time.GetElapsedTime(_loggedSince) >= LogEvery)
            {
                _logged.Clear();
                _loggedSince = time.GetTimestamp();
            }

            return _logged.Count < MaxLogged && _logged.Add(grain);
        }
    }

    [LoggerMessage(9680, LogLevel.Error, "The journaled grain {Grain} cannot read its events. Orleans repeats the read, and calls to the "
        + "grain time out. {Cause}")]
    private static partial void LogUnreadable(ILogger logger, GrainId grain, string cause);

    [LoggerMessage(9150, LogLevel.Error, "The journaled grain {Grain} cannot store its events. Orleans repeats the write every second, and "
        + "ConfirmEvents waits. If an event is the cause, correct the code and restart the silo, which drops unconfirmed events. {Cause}")]
    private static partial void LogRefused(ILogger logger, GrainId grain, string cause);
}
