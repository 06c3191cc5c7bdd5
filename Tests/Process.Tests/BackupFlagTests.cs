using Quorleans.Hosting;
using Quorleans.Silo;

namespace Quorleans.Processes.Tests;

public sealed class BackupFlagTests
{
    [Fact]
    public async Task Flags_Win_OverTheSettings_AndLeaveTheOthers()
    {
        BackupOptions configured = new() { Folder = "a", Keep = 3, MaxAge = TimeSpan.FromDays(3) };
        ServerOptions options = await ParseAsync("--backup-folder b --backup-every 6", new() { Backup = configured });
        Assert.Equal(configured with { Folder = "b", Interval = TimeSpan.FromHours(6) }, options.Backup);
        Assert.Null(options.Check());
    }

    [Fact]
    public async Task Backpressure_ReachesTheArchive() =>
        Assert.True((await ParseAsync("--archive a --archive-backpressure", new())).ReadArchive()!.Backpressure);

    [Theory]
    [InlineData("--archive-backpressure", "needs --archive")]
    [InlineData("--backup-keep 3", "need --backup-folder")]
    [InlineData("--backup-folder b --backup-keep 0", "Keep is 0")]
    [InlineData("--backup-folder b --backup-every 2000000000", "it must be 1 s to 366 days")]
    public async Task WrongFlags_AreRefused(string line, string message) =>
        Assert.Contains(message, (await ParseAsync(line, new())).Check(), StringComparison.Ordinal);

    private static async Task<ServerOptions> ParseAsync(string line, ServerOptions options)
    {
        await ServerCommand.InvokeAsync(line.Split(' '), (apply, _) =>
        {
            options = apply(options);
            return Task.FromResult(0);
        });
        return options;
    }
}
