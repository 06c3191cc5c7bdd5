using Quorleans.Clerk;

namespace Quorleans.Testing;

/// <summary>The non-public members of Orleans that this package relies on, beside those of <see cref="OrleansPrivates"/>.</summary>
internal static class TestHostPrivates
{
    private const string InProcess = "Orleans.TestingHost.InProcessTestCluster, Orleans.TestingHost";
    private const string Classic = "Orleans.TestingHost.TestCluster, Orleans.TestingHost";

    // Neither cluster has a public method that puts a killed silo back in its place.
    public static readonly PrivateMember Silos = new(InProcess, "_silos", "List<InProcessSiloHandle>");
    public static readonly PrivateMember Secondaries = new(Classic, "additionalSilos", "List<SiloHandle>");
    public static readonly PrivateMember SetPrimary = new(Classic, "set_Primary", "Void (SiloHandle)");

    public static readonly PrivateMember SetGateways =
        new("Orleans.Messaging.GatewayManager, Orleans.Core", "UpdateLiveGatewaysSnapshot", "Task (IEnumerable<SiloAddress>, TimeSpan)");

    public static readonly PrivateMember Connect =
        new("Orleans.Runtime.Messaging.ConnectionManager, Orleans.Core", "GetConnection", "ValueTask<*> (SiloAddress)");

    public static readonly PrivateUse All =
        new("Quorleans.Testing could not restart silos.", isGuarantee: true, Silos, Secondaries, SetPrimary, SetGateways, Connect);
}
