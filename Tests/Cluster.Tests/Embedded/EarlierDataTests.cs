using System.Globalization;
using System.Text;
using Quorleans.Clerk;
using Quorleans.Grains.Raft;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.Tests.Shared;

namespace Quorleans.Cluster.Tests.Embedded;

/// <summary>
/// The whole data directory of an embedded cluster as earlier programs wrote it: logs, snapshots, two groups with moved shards, transactions, and sessions. There is one for each
/// cluster version in <c>Fixtures</c>, and each of them never changes. Every later program must open it and find everything. <c>QUORLEANS_WRITE_FIXTURES=1</c> writes that of the newest version if it is missing.
/// </summary>
[Slow]
public sealed class EarlierDataTests
{
    private const int Keys = 200, Lease = 7;

    [Theory]
    [InlineData("ee343fb", 1)]
    [InlineData("version-2", 2)]
    [InlineData("version-3", 3)]
    [InlineData("version-4", 4)]
    [InlineData("version-5", 5)]
    [InlineData("version-6", 6)]
    [InlineData("version-7", 7)]
    [InlineData("version-8", 8)]
    public async Task ACluster_OpensTheDataOfAnEarlierProgram_AndRaisesItsVersion(string fixture, int version)
    {
        string data = Path.Combine(Fixtures(), fixture);
        if (version == ClusterFormats.Newest && Environment.GetEnvironmentVariable("QUORLEANS_WRITE_FIXTURES") == "1" && !Directory.Exists(data)) await WriteAsync(data);
        await using RunningCluster running = await RunningCluster.StartAsync(options =>
        {
            Copy(data, options.DataDirectory);
            return options with { ConfigureNode = static node => node with { VersionSettle = TimeSpan.Zero } };
        });
        OrleansClerk clerk = await running.ConnectAsync();
        await HoldsAllAsync(running, clerk);
        if (version >= 2) await HoldsVersion2Async(clerk);
        foreach (string group in (string[])["members", "ctl", "g1", "g2"])
            await Eventually.Holds($"{group} is at the newest version", async () => (await running.Cluster.GetReplicasAsync(group)).All(static replica => replica.ClusterVersion == ClusterFormats.Newest));
        await clerk.PutAsync("later", "more");

        await running.Cluster.RestartAsync();
        await running.LeaderAsync();
        await HoldsAllAsync(running, clerk);
        if (version >= 2) await HoldsVersion2Async(clerk);
        Assert.Equal("more", await clerk.GetStringAsync("later"));
        if (version >= 3) await HoldsVersion3Async(clerk);
        if (version >= 7) Assert.Equal(Patches.Result, await clerk.GetStringAsync("{session}patched"));
    }

    /// <summary>A crash may come before the description is replaced, or before some nodes have their replicas of the table.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task EarlierData_GetsTheMembershipTable_AfterAnInterruptedMigration(bool isDecided)
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        using TemporaryDirectory folder = new();
        Copy(Path.Combine(Fixtures(), "version-2"), folder.Path);
        if (isDecided)
        {
            await using EmbeddedCluster first = new(new() { DataDirectory = folder.Path, SiloPort = 0, GatewayPort = 0 });
            ClusterDescription decided = ClusterFile.AddMembers(folder.Path, first.Description, first.Configuration.MemberNodes);
            SiloPlan plan = new(first.Configuration, "n2") { Profile = HostProfile.Embedded(decided, first.Nodes.Count) };
            await using StandaloneSilo n2 = new(plan);
            await n2.OpenAsync(cancel);
        }
        else await File.WriteAllTextAsync(Path.Combine(folder.Path, "cluster.json.tmp"), "{ \"formatVers", cancel);

        await using RunningCluster running = await RunningCluster.StartAsync(options => options with { DataDirectory = folder.Path });
        await HoldsAllAsync(running, await running.ConnectAsync());
        Assert.All(await running.Cluster.GetReplicasAsync("members"), static replica => Assert.Equal(["n1", "n2", "n3"], replica.Voters));
        // The release that wrote the data can still read it.
        Assert.Equal(2, ClusterFile.Read(folder.Path)!.FormatVersion);
    }

    [Fact]
    public async Task EarlierData_BeginsTheMembershipTableOnThePresentDisks()
    {
        await using RunningCluster running = await RunningCluster.StartAsync(options =>
        {
            Copy(Path.Combine(Fixtures(), "version-2"), options.DataDirectory);
            Directory.Delete(Path.Combine(options.DataDirectory, "n3"), recursive: true);
            return options;
        });
        ClusterDescription description = running.Cluster.Description;
        Assert.Equal(description.Nodes.Take(2), description.Members.Take(2));
        Assert.NotEqual(description.Nodes[2], description.Members[2]);
        Assert.Equal([1, 2, 3], (await running.Cluster.GetReplicasAsync("members")).Select(static replica => replica.MemberId));
        await HoldsAllAsync(running, await running.ConnectAsync());
    }

    private static async Task HoldsAllAsync(RunningCluster running, OrleansClerk clerk)
    {
        for (int i = 0; i < Keys; i++) Assert.Equal(i % 10 == 0 ? null : Value(i), await clerk.GetStringAsync(Key(i)));
        Assert.Equal("50", await clerk.GetStringAsync("{bank}a"));
        Assert.Equal("150", await clerk.GetStringAsync("{bank}b"));
        ShardMap map = await running.Controller(clerk).GetMapAsync();
        Assert.Equal([1, 2], map.Groups.Select(static group => group.Gid));
        Assert.All(map.Shards, static shard => Assert.Equal(shard.Target, shard.Owner));
        Assert.Equal(2, map.Shards[ShardFunction.Default.Of("{bank}a"u8).Value].Owner);
    }

    private static async Task HoldsVersion2Async(OrleansClerk clerk)
    {
        Assert.Equal("7", await clerk.GetStringAsync("visits"));
        Assert.Equal("ann", await clerk.GetStringAsync("session"));
        Assert.Equal("150", await clerk.GetStringAsync("{bank}c"));
        Assert.Equal(["95", "105"], (await clerk.TransactAsync(Txn.Of(Do.Get("ann"), Do.Get("bob")))).Steps.Select(static step => step.Text));
    }

    private static async Task HoldsVersion3Async(OrleansClerk clerk)
    {
        Assert.Equal("101", await clerk.GetStringAsync("{bank}leased"));
        await clerk.ExecuteAsync(new TransactionStep(OperationKind.RevokeLease, "{bank}"u8.ToArray(), default) { Number = Lease });
        Assert.Null(await clerk.GetStringAsync("{bank}leased"));
    }

    private static async Task WriteAsync(string target)
    {
        string data = "";
        // Since version 8: with an archive, the shards have tails, which move with them.
        using TemporaryDirectory archive = new();
        await using RunningCluster running = await RunningCluster.StartAsync(options =>
        {
            (data, options) = (options.DataDirectory, options with { Archive = new(archive.Path) });
            return options with { ConfigureNode = static node => node with { LogSegmentBytes = 32 << 10, SnapshotThresholdBytes = 24 << 10 } };
        });
        OrleansClerk clerk = await running.ConnectAsync();
        await Eventually.Holds("the archive has a base", () => Directory.Exists(Path.Combine(archive.Path, "base")));
        for (int i = 0; i < Keys; i++) await clerk.PutAsync(Key(i), Value(i)[..^1]);
        for (int i = 0; i < Keys; i++)
        {
            if (i % 10 == 0) await clerk.DeleteAsync(Key(i));
            else await clerk.AppendAsync(Key(i), Value(i)[^1..]);
        }

        await clerk.TransactAsync(Txn.If(When.Missing("{bank}a")).Then(Do.Put("{bank}a", "100"), Do.Put("{bank}b", "100")));
        IShardController controller = running.Controller(clerk);
        await controller.JoinAsync([new JoiningGroup(2, ["n1", "n2", "n3"])]);
        await controller.MoveAsync(ShardFunction.Default.Of("{bank}a"u8), 2);
        await Eventually.Holds("all shards have moved", async () =>
            (await controller.GetMapAsync()).Shards.All(static shard => !shard.IsMoving && shard.Owner == shard.Target),
            Expected.NoResponse);
        await clerk.TransactAsync(Txn.If(When.Value("{bank}a", "100")).Then(Do.Put("{bank}a", "50"), Do.Put("{bank}b", "150")));
        // Since version 2: operations on values, keys that expire, and transactions over several shards. Some of them move with their shard.
        await clerk.IncrementAsync("visits", 7);
        await clerk.PutAsync("session", "ann", TimeSpan.FromDays(3650));
        await clerk.TransactAsync(Txn.If(When.Missing("{bank}c")).Then(Do.Increment("{bank}c", 150)));
        await clerk.TransactAsync(Txn.If(When.Missing("ann"), When.Missing("bob")).Then(Do.Put("ann", "95"), Do.Put("bob", "105")));
        // Since version 3: a prepared transaction holds its lease. One of the two shards is not the primary.
        string[] leased = ["{bank}leased", "{ann}leased"];
        foreach (string key in leased) await clerk.ExecuteAsync(Do.Grant(Encoding.UTF8.GetBytes(key), Lease, TimeSpan.FromDays(3650)));
        await clerk.TransactAsync(Txn.Of([.. leased.Select(static key => Do.Put(key, "100", Lease)), Do.Increment("{bank}leased")]));
        // Since version 6: a fence, which moves with its shard.
        await clerk.ExecuteAsync(new TransactionStep(OperationKind.Fence, "session"u8.ToArray(), "evicted!"u8.ToArray()));
        // Since version 7: a patch.
        await clerk.PutAsync("{session}patched", Patches.Base);
        await clerk.ExecuteAsync(new TransactionStep(OperationKind.Patch, "{session}patched"u8.ToArray(), Patches.Bytes));
        await controller.MoveAsync(ShardFunction.Default.Of("session"u8), 2);
        await Eventually.Holds("the shard has moved", async () =>
            (await controller.GetMapAsync()).Shards.All(static shard => !shard.IsMoving && shard.Owner == shard.Target),
            Expected.NoResponse);
        await running.Cluster.StopAsync();
        Copy(data, target);
    }

    private static string Fixtures()
    {
        DirectoryInfo folder = new(AppContext.BaseDirectory);
        while (folder.GetFiles("Quorleans.Cluster.Tests.csproj").Length == 0) folder = folder.Parent ?? throw new DirectoryNotFoundException("The tests do not run from a checkout.");
        return Path.Combine(folder.FullName, "Fixtures");
    }

    private static string Key(int i) => string.Create(CultureInfo.InvariantCulture, $"key {i}");

    private static string Value(int i) => string.Create(CultureInfo.InvariantCulture, $"value {i} {new string('x', i % 50)}.");

    private static void Copy(string from, string to)
    {
        foreach (string file in Directory.GetFiles(from, "*", SearchOption.AllDirectories))
        {
            if (Path.GetFileName(file) is "node.lock" or "node.pid") continue;
            string copy = Path.Combine(to, Path.GetRelativePath(from, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }
    }
}
