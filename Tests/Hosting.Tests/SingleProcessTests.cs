using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

[Slow]
public sealed class SingleProcessTests : IDisposable
{
    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private readonly int _port = Ports.FindRun(3);

    public void Dispose() => _folder.Dispose();

    // One test for all: to start the application takes most of the time.
    [Fact]
    public async Task DataGrainStateAndStreamSubscriptions_AreThere_AfterKillNine_AndAfterAStop_AndASecondProcessIsRefusedOnTheirNode()
    {
        // The lock of the data is not one of .NET's, which may be switched off.
        Dictionary<string, string> noLocks = new() { ["DOTNET_SYSTEM_IO_DISABLEFILELOCKING"] = "1" };
        await using (GuestProcess first = await GuestProcess.BeginAsync(_folder.Path, _port, noLocks))
        {
            await first.WaitReadyAsync();
            Assert.True(await first.TryMarkAsync("a", "1"));
            Assert.True(await first.TryMarkAsync("a", "2"));
            Assert.True(await first.TryCountAsync("c", "1"));
            Assert.True(await first.TryCountAsync("c", "2"));
            await first.PostAsync("/news/x");

            // An application may name a grain as one of the store, and the console needs no ids to find it.
            Assert.Equal("garden shed", await first.TryGetAsync("/nodes/shed"));
            Assert.Equal((0, "1 2 \n", ""), await Cli.RunProcessAsync(_port + 2, "get", "marks/a"));

            await using GuestProcess second =
                await GuestProcess.BeginAsync(_folder.Path, Ports.FindRun(3), noLocks, "Orleans:Quorleans:Node=n1");
            Assert.NotEqual(0, await second.Process.WaitAsync());
            Assert.Contains("is in use by process", second.Process.ToString(), StringComparison.Ordinal);
            await first.Process.KillAsync();
        }

        await using (GuestProcess again = await GuestProcess.StartAsync(_folder.Path, _port))
        {
            Assert.Equal(["1", "2"], await again.ReadMarksAsync("a"));
            Assert.Equal("1 2", await again.TryGetAsync("/counters/c"));
            Assert.Equal("1", await again.TryGetAsync("/news/x"));
            Assert.True(Directory.Exists(Path.Combine(_folder.Path, "quorleans", "n1")));
            if (OperatingSystem.IsWindows()) return; // it has no signals
            await again.PostAsync("/counters/c/notes/3");
            await again.Process.SignalAsync("TERM");
            Assert.Equal(0, await again.Process.WaitAsync());
        }

        // The grain has written its state while the silo stopped.
        await using GuestProcess last = await GuestProcess.StartAsync(_folder.Path, _port);
        Assert.Equal("1 2 3", await last.TryGetAsync("/counters/c"));
    }
}
