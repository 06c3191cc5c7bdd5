using System.Net;
using System.Net.Sockets;
using Quorleans.Hosting;

namespace Quorleans.HostingParts.Tests;

public sealed class ListeningAddressTests
{
    [Theory]
    [InlineData("kv1", "127.0.1.1", "kv1", true)]
    [InlineData("KV1.example.com", "127.0.1.1", "kv1", true)]
    [InlineData("kv1", "127.0.0.1", "kv1.example.com", true)]
    [InlineData("kv1", "192.168.1.11", "kv1", false)]
    [InlineData("alias", "127.0.0.2", "kv1", false)]
    [InlineData("localhost", "127.0.0.1", "localhost.localdomain", false)]
    public void OnlyTheMachinesOwnName_IsHiddenByALoopbackAddress(string host, string address, string machine, bool isHidden) =>
        Assert.Equal(isHidden, OwnAddress.IsHiddenByLoopback(host, IPAddress.Parse(address), machine));

    [Fact]
    public void ThePeerPort_OnAllAddressesOfIPv6_AlsoAcceptsIPv4()
    {
        Assert.SkipUnless(Socket.OSSupportsIPv6, "This machine has no IPv6.");
        using Socket socket = PeerListener.CreateSocket(new IPEndPoint(IPAddress.IPv6Any, 0));
        Assert.True(socket.DualMode);
    }
}
