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

    [Theory]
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

        // Other keys push it out of the caches, and a merge may have copied it before the damage. A scan does not cache it.
        int fillers = 0;
        await Eventually.Holds("the state is lost", async () =>
        {
            await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => clerk.PutAsync($"filler{fillers++}", new string('x', 20_000), Cancel)));
            foreach (string run in Directory.GetFiles(cluster.Folder, "run-g1-*", SearchOption.AllDirectories)) Damage(run, value);
            Exception? failure = await Record.ExceptionAsync(async () => await clerk.ScanAsync(new ScanRequest { Prefix = Key }, Cancel));
            return failure is ClerkException { Error: ClerkError.DataLost };
        }, Expected.Of<FileNotFoundException>);
        Assert.Contains("(grain cart/ann)", (await cluster.RunAsync("doctor")).Text, StringComparison.Ordinal);
        if (replicas > 1) Assert.Contains("With --rebuild", (await cluster.RunAsync("accept-loss g1")).Text, StringComparison.Ordinal);

        await cluster.SucceedAsync($"accept-loss g1 --from {backup} --rebuild");
        Assert.Equal(value, (await clerk.GetAsync(Key, Cancel)).Value.ToArray());
        Assert.Equal("new", await clerk.GetStringAsync("other", Cancel));
        Assert.Equal(replicas, (await connection.Members.GetMembersAsync("g1", Cancel)).Voters.Count);
        Assert.DoesNotContain("accept-loss", (await cluster.RunAsync("doctor")).Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Range_NamesItsGrains() => Assert.Equal(
        "shard 7, keys from '$grains/{shop/cart/an' to below 'b\\x00' (its grains from cart/an… to the last)",
        LostKeysText.Of(new LostKeys(7, "$grains/{shop/cart/an"u8.ToArray(), "b\0"u8.ToArray())));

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
