using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quorleans.Clerk;
using Quorleans.Raft.Tests.Node;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

[Slow]
public sealed class FailedDiskTests
{
    [Fact]
    public async Task FailedDisk_StopsTheApplication_AndItsNextStartHasTheData()
    {
        await using ApplicationSilos silos = new(1);
        FlakyDisk? disk = null;
        await silos.StartAsync(0, options =>
            options.ConfigureNode = node => node with { ChangeDisk = real => disk = new FlakyDisk(real, long.MaxValue) });
        (IClerk clerk, IHostApplicationLifetime application) =
            (silos.ClerkOf(0), silos.ServicesOf(0).GetRequiredService<IHostApplicationLifetime>());
        await clerk.PutAsync("before", "kept");
        disk!.FailAfter(0);
        Task write = clerk.PutAsync("after", "lost", application.ApplicationStopping);
        await Eventually.Holds("the application stops", () => application.ApplicationStopping.IsCancellationRequested);
        Environment.ExitCode = 0;
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => write);
        await silos.LogsAsync("has failed, and stops the application");

        await silos.StartAsync(0, static _ => { });
        Assert.Equal("kept", await silos.ClerkOf(0).GetStringAsync("before"));
    }
}
