using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Quorleans.Hosting;

/// <summary>Reports an application's limit of messages that is too low for Raft's. The server raises its own limit instead.</summary>
internal sealed partial class MessageLimitWarning(
    SiloPlan plan, IOptions<SiloMessagingOptions> options, ILogger<MessageLimitWarning> logger) : ILifecycleParticipant<ISiloLifecycle>
{
    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle)
    {
        (int limit, int needed) = (options.Value.MaxMessageBodySize, plan.Configuration.MaxMessageBytes);
        if (plan.HostsNode && limit < needed) LogTooLow(logger, limit, needed);
    }

    [LoggerMessage(9355, LogLevel.Error, "SiloMessagingOptions.MaxMessageBodySize is {Limit} bytes, and the store's messages may have "
        + "{Needed}. A large write or a snapshot may never reach the other nodes. Raise the option on all silos.")]
    private static partial void LogTooLow(ILogger logger, int limit, int needed);
}
