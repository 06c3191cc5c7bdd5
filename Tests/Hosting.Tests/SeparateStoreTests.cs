using System.Net;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Quorleans.Clerk;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>Applications that keep their data in a cluster of its own.</summary>
[Slow]
public sealed class SeparateStoreTests(SeparateStore store) : IClassFixture<SeparateStore>, IDisposable
{
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task SilosOfAnotherApplication_FindEachOtherAndTheirDataInTheStore()
    {
        string[] connection = [$"Orleans:Quorleans:Connection:Gateways:0={store.Gateway}", "Orleans:Quorleans:Connection:ClusterId=store", "Orleans:Quorleans:Connection:ServiceId=store", "Orleans:ServiceId=shop", "Orleans:ClusterId=blue"];
        await using GuestProcess one = await GuestProcess.StartAsync(_folder.Path, Ports.FindRun(3), connection);
        await using GuestProcess two = await GuestProcess.StartAsync(_folder.Path, Ports.FindRun(3), connection);
        Assert.True(await one.TryMarkAsync("a", "1"));
        Assert.True(await two.TryMarkAsync("a", "2"));
        Assert.Equal(["1", "2"], await store.Process.ReadMarksAsync("a"));
        await Eventually.Holds("each silo sees both", async () => await one.TryGetAsync("/silos") == "2" && await two.TryGetAsync("/silos") == "2");
        await one.Process.SignalAsync("TERM");
        Assert.Equal(0, await one.Process.WaitAsync());
    }

    [Fact]
    public async Task ApplicationWithoutOrleans_ReachesTheStoreByItsGateway()
    {
        ServiceCollection services = new();
        services.AddQuorleansClerk(store.Gateway, UseStore);
        await using ServiceProvider provider = services.BuildServiceProvider();
        IClerk clerk = provider.GetRequiredService<IClerk>();
        await clerk.PutAsync("greeting", "hello");
        Assert.Equal("hello", await clerk.GetStringAsync("greeting"));
        await Eventually.Holds("the groups serve", async () => (await ServingGroups.FindAsync(provider)).Bad.Count == 0);
    }

    [Fact]
    public async Task ApplicationWithAWrongClusterId_IsToldTheRightOne()
    {
        ServiceCollection services = new();
        services.AddQuorleansClerk(store.Gateway, static options => options.Clerk.OperationTimeout = TimeSpan.FromSeconds(0.5));
        await using ServiceProvider provider = services.BuildServiceProvider();
        ClerkConnection connection = provider.GetRequiredService<ClerkConnection>();
        connection.Open();
        await Eventually.Holds("the gateway has refused the client", () => Regex.IsMatch(connection.Cause ?? "", "\"store\"|ClusterId"));
        IClerk clerk = provider.GetRequiredService<IClerk>();
        ClerkException error = await Assert.ThrowsAsync<ClerkException>(() => clerk.GetStringAsync("greeting"));
        Assert.Matches("'quorleans'.*\"store\"", error.Message);
    }

    /// <summary>One transaction cannot delete the rows of all silos.</summary>
    [Fact]
    public async Task MembershipTable_WithRowsOfManyDeadSilos_CanBeCleaned()
    {
        ServiceCollection services = new();
        services.AddQuorleansClerk(store.Gateway, UseStore);
        await using ServiceProvider provider = services.BuildServiceProvider();
        ClerkMembershipTable table = new(provider.GetRequiredService<IClerk>(), new ClusterOptions { ClusterId = "many", ServiceId = "many" });
        await table.InitializeMembershipTable(tryInitTableVersion: true);
        DateTime old = DateTime.UtcNow.AddHours(-1);
        for (int i = 1; i <= 130; i++)
        {
            MembershipEntry dead = new() { SiloAddress = SiloAddress.New(IPAddress.Loopback, 1000, i), SiloName = "dead", Status = SiloStatus.Dead, StartTime = old, IAmAliveTime = old };
            Assert.True(await table.InsertRow(dead, (await table.ReadAll()).Version.Next()));
        }

        await table.CleanupDefunctSiloEntries(DateTimeOffset.UtcNow);
        Assert.InRange((await table.ReadAll()).Members.Count, 1, 129);
        await table.CleanupDefunctSiloEntries(DateTimeOffset.UtcNow);
        Assert.Empty((await table.ReadAll()).Members);
    }

    [Fact]
    public async Task MembershipTable_KeepsTheTimesOfTheMajority_AndIsNotCleanedWithoutOne()
    {
        ServiceCollection services = new();
        services.AddQuorleansClerk(store.Gateway, UseStore);
        await using ServiceProvider provider = services.BuildServiceProvider();
        // This machine is a day ahead of the other nodes.
        NodeClocks nodes = new(TimeProvider.System);
        nodes.Set(TimeSpan.FromDays(-1), "n2", "n3");
        using ClusterClock clock = await nodes.OpenAsync("n1");
        ClusterOptions ids = new() { ClusterId = "clocks", ServiceId = "clocks" };
        IClerk clerk = provider.GetRequiredService<IClerk>();
        ClerkMembershipTable table = new(clerk, ids) { Calendar = clock }, stored = new(clerk, ids);
        await table.InitializeMembershipTable(tryInitTableVersion: true);
        (DateTime now, TimeSpan margin) = (DateTime.UtcNow, TimeSpan.FromMinutes(1));
        MembershipEntry dead = new()
        {
            SiloAddress = SiloAddress.New(IPAddress.Loopback, 1000, 1), SiloName = "dead", Status = SiloStatus.Dead, IAmAliveTime = now,
        };
        Assert.True(await table.InsertRow(dead, (await table.ReadAll()).Version.Next()));
        await table.CleanupDefunctSiloEntries(now.AddHours(-1));
        Assert.Equal(now, (await table.ReadAll()).Members.Single().Item1.IAmAliveTime, margin);
        Assert.Equal(now.AddDays(-1), (await stored.ReadAll()).Members.Single().Item1.IAmAliveTime, margin);

        nodes.Silent.Add("n3");
        await clock.CompareAsync(TestContext.Current.CancellationToken);
        await table.CleanupDefunctSiloEntries(now.AddHours(1));
        Assert.Single((await table.ReadAll()).Members);
    }

    [Fact]
    public async Task StoppingSilo_DoesNotWaitForAMembershipTableThatCannotBeReached()
    {
        ServiceCollection services = new();
        services.AddQuorleansClerk(store.Gateway, UseStore);
        await using ServiceProvider provider = services.BuildServiceProvider();
        bool isLeaving = false;
        ClerkMembershipTable table = new(provider.GetRequiredService<IClerk>(), new ClusterOptions { ClusterId = "leaving", ServiceId = "leaving" }, () => isLeaving);
        await table.InitializeMembershipTable(tryInitTableVersion: true);
        MembershipEntry entry = new() { SiloAddress = SiloAddress.New(IPAddress.Loopback, 1000, 1), SiloName = "one", Status = SiloStatus.Active, StartTime = DateTime.UtcNow, IAmAliveTime = DateTime.UtcNow };
        Assert.True(await table.InsertRow(entry, (await table.ReadAll()).Version.Next()));
        TableVersion last = (await table.ReadAll()).Version;
        await provider.DisposeAsync();
        isLeaving = true;
        MembershipTableData read = await table.ReadAll();
        Assert.Equal(last, read.Version);
        entry.Status = SiloStatus.Dead;
        Assert.True(await table.UpdateRow(entry, read.Members.Single().Item2, read.Version.Next()));
    }

    [Fact]
    public async Task Console_ReachesAClusterWithAnId_ByThatId()
    {
        Assert.True(await store.Process.TryMarkAsync("console", "1"));
        (int status, _, string error) = await Cli.RunAsync(store.GatewayPort, "get", "marks/console");
        Assert.Equal(1, status);
        Assert.Matches("\"store\".*--cluster-id", error);
        Assert.Equal((0, "1 \n", ""), await Cli.RunAsync(store.GatewayPort, "--cluster-id", "store", "get", "marks/console"));
    }

    private static void UseStore(ClerkConnectionOptions options) =>
        (options.ClusterId, options.ServiceId, options.Clerk.OperationTimeout) = ("store", "store", Eventually.Timeout);
}
