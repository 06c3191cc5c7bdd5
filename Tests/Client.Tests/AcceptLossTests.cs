using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.Client.Tests;

/// <summary>Real nodes whose files lose a grain's state.</summary>
public sealed class AcceptLossTests
{
    private static readonly byte[] Key = "$grains/{shop/cart/ann}/cart"u8.ToArray();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory, Slow]
    [InlineData(1)]
    [InlineData(2)]
    public async Task LostState_IsNamedByDoctor_AndComesBackFromABackup(int replicas)
    {
        await using GatewayCluster cluster = new()
        {
            Change = options => options with { Replicas = replicas, MemoryBudgetBytes = 16 << 20 },
        };
        await cluster.StartAsync(Hosts.Embedded, Cancel);
        await cluster.SucceedAsync("put other old");
        await using ICluster connection = await cluster.ConnectAsync(cluster.Connected!, Cancel);
        IClerk clerk = connection.Clerk.ForSystemKeys();
        byte[] value = new byte[10_000];
        new Random(1).NextBytes(value);
        await clerk.PutAsync(Key, value, Cancel);
        string backup = Path.Combine(cluster.Folder, "monday.qbackup");
        await cluster.SucceedAsync($"backup {backup}");
        await cluster.SucceedAsync("put other new");

        await EvictAsync(cluster, clerk, value, "", static async clerk =>
            await Record.ExceptionAsync(async () => await clerk.ScanAsync(new ScanRequest { Prefix = Key }, Cancel))
                is ClerkException { Error: ClerkError.DataLost });
        string refusal = (await cluster.RunAsync($"backup {backup} --overwrite")).Text;
        Assert.Matches("Data is lost: The file .* is damaged .* accept-loss g1", refusal);
        Assert.Contains("(grain cart/ann)", (await cluster.RunAsync("doctor")).Text, StringComparison.Ordinal);
        if (replicas > 1) Assert.Contains("With --rebuild", (await cluster.RunAsync("accept-loss g1")).Text, StringComparison.Ordinal);

        await cluster.SucceedAsync($"accept-loss g1 --from {backup} --rebuild");
        Assert.Equal(value, (await clerk.GetAsync(Key, Cancel)).Value.ToArray());
        Assert.Equal("new", await clerk.GetStringAsync("other", Cancel));
        Assert.Equal(replicas, (await connection.Members.GetMembersAsync("g1", Cancel)).Voters.Count);
        Assert.DoesNotContain("accept-loss", (await cluster.RunAsync("doctor")).Text, StringComparison.Ordinal);
    }

    [Fact, Slow]
    public async Task Backup_ThatMeetsDamageOfTheLeader_BeginsAgain_AndIsComplete()
    {
        await using GatewayCluster cluster = new() { Change = options => options with { Replicas = 2, MemoryBudgetBytes = 16 << 20 } };
        await cluster.StartAsync(Hosts.Embedded, Cancel);
        await cluster.SucceedAsync("put other old");
        await using ICluster connection = await cluster.ConnectAsync(cluster.Connected!, Cancel);
        IClerk clerk = connection.Clerk.ForSystemKeys();
        byte[] value = new byte[10_000];
        new Random(1).NextBytes(value);
        await clerk.PutAsync(Key, value, Cancel);
        string path = Path.Combine(cluster.Folder, "monday.qbackup");
        await EvictAsync(cluster, clerk, value, "n1", async _ =>
        {
            await cluster.RunAsync("transfer-leader g1 n1");
            int attempts = 0;
            await using FileStream file = File.Create(path);
            await StoreBackup.RepeatAsync(file, async () =>
            {
                attempts++;
                await using IStoreReader store = await connection.CaptureAsync(Eventually.Timeout, Cancel);
                return await StoreBackup.WriteAsync(store.Shards, store.ReadAsync, file, progress: null, Cancel);
            });
            return attempts > 1;
        });
        await using FileStream saved = File.OpenRead(path);
        Assert.Equal(value, (await new Backup.BackupReader(saved, path).ReadAsync(Cancel)
            .SingleAsync(static item => item.Key.Span.SequenceEqual(Key), Cancel)).Value.ToArray());
    }

    [Fact]
    public void Range_NamesItsGrains() => Assert.Equal(
        "shard 7, keys from '$grains/{shop/cart/an' to below 'b\\x00' (its grains from cart/an… to the last)",
        LostKeysText.Of(new LostKeys(7, "$grains/{shop/cart/an"u8.ToArray(), "b\0"u8.ToArray())));

    // Other keys push the value out of the caches, and a merge may have copied it before the damage. A scan does not cache it.
    private static Task<TimeSpan> EvictAsync(
        GatewayCluster cluster, IClerk clerk, byte[] value, string node, Func<IClerk, Task<bool>> isMet)
    {
        int fillers = 0;
        return Eventually.Holds("a read meets the damage", async () =>
        {
            await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => clerk.PutAsync($"filler{fillers++}", new string('x', 20_000), Cancel)));
            foreach (string run in Directory.GetFiles(Path.Combine(cluster.Folder, "data", node), "run-g1-*", SearchOption.AllDirectories))
                Damage(run, value);
            return await isMet(clerk);
        }, Expected.Of<FileNotFoundException>);
    }

    private static void Damage(string path, byte[] value)
    {
        using FileStream file = new(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        byte[] bytes = new byte[file.Length];
        file.ReadExactly(bytes);
        if (bytes.AsSpan().IndexOf(value) is not (>= 0 and var at)) return;
        file.Position = at;
        file.WriteByte((byte)(value[0] ^ 1));
    }
}
