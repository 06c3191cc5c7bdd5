using System.Net;
using System.Net.Sockets;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary>Tests that a silo stops when asked, whatever it is doing.</summary>
[Slow]
public sealed class SignalTests : IDisposable
{
    private readonly TestDirectory _data = TestDirectory.OnDisk();

    public void Dispose() => _data.Dispose();

    [Fact]
    public async Task Stops_WhenItIsToldToWhileItStarts_AndStartsAgain()
    {
        SiloSetup setup = new(_data.Path);
        foreach (string signal in (string[])["TERM", "INT"])
        {
            await using SiloProcess silo = await SiloProcess.BeginAsync(setup);
            // From the first open port until the last silo has joined takes a second or more.
            await Eventually.Holds("the first silo listens", async () =>
            {
                using TcpClient client = new();
                await client.ConnectAsync(IPAddress.Loopback, setup.SiloPort);
                return true;
            }, Expected.Of<SocketException>);
            await silo.StopAsync(signal);
            Assert.Equal("", silo.ErrorWithoutEvents);
        }

        await using SiloProcess again = await SiloProcess.StartAsync(setup);
        await again.StopAsync("INT");
        Assert.Equal("", again.ErrorWithoutEvents);
    }
}
