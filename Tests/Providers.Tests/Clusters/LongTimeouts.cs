using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Quorleans.Clerk;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Clusters;

/// <summary>Limits that a very busy machine does not exceed.</summary>
internal static class LongTimeouts
{
    /// <summary>The timeout of a grain call. A lost call can still be repeated within <see cref="Eventually.Timeout"/>.</summary>
    public static readonly TimeSpan Response = TimeSpan.FromMinutes(1);

    /// <summary>Makes the Clerk wait as long as a test does.</summary>
    public static void ForClerk(ClerkOptions clerk) => clerk.OperationTimeout = Eventually.Timeout;

    /// <summary>For a cluster whose silos are not killed: a pause neither fails a grain call nor gets a silo declared dead.</summary>
    public static void ForSilo(ISiloBuilder silo)
    {
        silo.Services.Configure<SiloMessagingOptions>(static calls => calls.ResponseTimeout = Response);
        silo.Services.Configure<ClusterMembershipOptions>(static members => members.NumMissedProbesLimit = 60);
    }
}
