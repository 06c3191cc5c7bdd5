using System.Net;
using Quorleans.Hosting;

namespace Quorleans.HostingParts.Tests;

public sealed class AnnouncedAddressTests
{
    [Fact]
    public async Task SiloThatAnnouncesAnotherAddressThanItsNode_IsToldTheSetting()
    {
        ConfiguredNode node = ConfiguredNode.Describe("n1", IPAddress.Loopback, silo: 0, gateway: 0, http: 0, peer: 1);
        Assert.Null(await AnnouncedAddress.FindProblemAsync(node, IPAddress.Loopback, TestContext.Current.CancellationToken));
        string? problem = await AnnouncedAddress.FindProblemAsync(node, IPAddress.Parse("127.0.0.2"), TestContext.Current.CancellationToken);
        Assert.Contains("announces the address 127.0.0.2", problem, StringComparison.Ordinal);
        Assert.Contains("Orleans:Endpoints:AdvertisedIPAddress to 127.0.0.1", problem, StringComparison.Ordinal);
    }
}
