using Orleans.Configuration;

namespace Quorleans.Hosting;

/// <summary>Decides how long the addresses of a dead silo remain in use. Raft's own timers detect a dead leader.</summary>
internal static class FailureDetection
{
    /// <summary>The longest timeout of an application's probe. Orleans evicts no silo that has sent a message within twice this.</summary>
    public static readonly TimeSpan LongestProbe = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan Probe = TimeSpan.FromSeconds(1);

    /// <summary>Overrides the earlier settings of a silo.</summary>
    /// <param name="silo">The silo's builder.</param>
    /// <param name="longestProbe">The longest timeout of a probe; null for Orleans' 4 s.</param>
    public static void Configure(ISiloBuilder silo, TimeSpan? longestProbe)
    {
        silo.Configure<ClusterMembershipOptions>(options =>
        {
            SetProbes(options);

            // Orleans adapts the interval to the round trips. Its lower limit would double the number of probes.
            options.MinProbeTimeout = Probe;
            if (longestProbe is { } longest) options.MaxProbeTimeout = longest;
        });
        silo.Configure<ConnectionOptions>(SetReconnection);
    }

    /// <summary>Sets everything but the bounds of a probe's timeout.</summary>
    public static void SetProbes(ClusterMembershipOptions options)
    {
        options.ProbeTimeout = Probe;
        options.NumMissedProbesLimit = 2;
        // A single silo with a problem must not evict the others.
        options.NumVotesForDeathDeclaration = 2;
        options.TableRefreshTimeout = TimeSpan.FromSeconds(5);
        options.IAmAliveTablePublishTimeout = TimeSpan.FromSeconds(2);
    }

    /// <summary>Lets a silo reconnect to a restarted peer soon.</summary>
    public static void SetReconnection(ConnectionOptions options) => options.ConnectionRetryDelay = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// Completes <see cref="SetProbes"/> after the application's settings. Orleans refuses a timeout outside of its bounds, so a timeout
    /// or a bound of the application decides about the other two values.
    /// </summary>
    public static void SetMissingBounds(ClusterMembershipOptions options)
    {
        if (options.ProbeTimeout != Probe) return;

        // A bound that nobody has set follows the timeout.
        (TimeSpan min, TimeSpan max) = (options.MinProbeTimeout, options.MaxProbeTimeout);
        options.ProbeTimeout = 2 * Probe;
        (bool hasMin, bool hasMax) = (options.MinProbeTimeout == min, options.MaxProbeTimeout == max);

        TimeSpan timeout = hasMin && min > Probe ? min : hasMax && max < Probe ? max : Probe;
        options.ProbeTimeout = timeout;
        if (!hasMin) options.MinProbeTimeout = timeout;
        if (!hasMax) options.MaxProbeTimeout = timeout * (LongestProbe / Probe);
    }
}
