using Orleans.Runtime.Messaging;
using Quorleans.Clerk;

namespace Quorleans.Providers.Streams.Delivery;

/// <summary>The cause of a failed delivery. A round is judged by the highest of its attempts.</summary>
internal enum FailureKind
{
    /// <summary>No attempt has failed.</summary>
    None,

    /// <summary>The subscriber threw an exception.</summary>
    Subscriber,

    /// <summary>There was no response: the subscriber hangs, or its silo does.</summary>
    Timeout,

    /// <summary>A silo or the store was unavailable.</summary>
    Outage,
}

/// <summary>Decides whether a record is set aside. Orleans repeats a delivery for MaxEventDeliveryTime; that is one round.</summary>
internal sealed class FailureRound
{
    /// <summary>The rounds with timeouts after which the subscriber is blamed. Orleans declares a silent silo dead much earlier.</summary>
    public const int TimeoutRounds = 10;

    private const int MostErrorLength = 1000;
    private FailureKind _worst;
    private int _timeoutRounds;

    /// <summary>The type and message of the last exception.</summary>
    public string Error { get; private set; } = "";

    /// <summary>The last exception.</summary>
    public Exception? Last { get; private set; }

    /// <summary>Classifies an exception. A subscriber that passes on an outage from a call of its own is not to blame either.</summary>
    public static FailureKind KindOf(Exception exception) => exception switch
    {
        SiloUnavailableException or OrleansMessageRejectionException or ConnectionFailedException or GatewayTooBusyException =>
            FailureKind.Outage,
        QuorleansStorageException storage when IsOutage(storage.Error) => FailureKind.Outage,
        ClerkException clerk when IsOutage(clerk.Error) => FailureKind.Outage,
        TimeoutException or OperationCanceledException => FailureKind.Timeout,
        { InnerException: { } inner } => KindOf(inner),
        _ => FailureKind.Subscriber,
    };

    /// <summary>Records a failed attempt.</summary>
    public void Add(FailureKind kind, Exception exception)
    {
        if (kind > _worst) _worst = kind;
        string error = $"{exception.GetType().FullName}: {exception.Message}";
        (Error, Last) = (error.Length > MostErrorLength ? error[..MostErrorLength] : error, exception);
    }

    /// <summary>Ends a round in which every attempt failed.</summary>
    /// <returns>Whether the record is to be set aside. Otherwise another round follows.</returns>
    public bool End()
    {
        _timeoutRounds = _worst == FailureKind.Timeout ? _timeoutRounds + 1 : 0;
        bool isBlamed = _worst == FailureKind.Subscriber || _timeoutRounds >= TimeoutRounds;
        _worst = FailureKind.None;
        return isBlamed;
    }

    private static bool IsOutage(ClerkError error) =>
        error is ClerkError.DeadlineExceeded or ClerkError.Busy or ClerkError.DiskFull or ClerkError.MemoryFull or ClerkError.Disposed
            or ClerkError.Evicted;
}
