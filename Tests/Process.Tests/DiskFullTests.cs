using System.Diagnostics;
using System.Security.Cryptography;
using Quorleans.Clerk;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

[Slow]
public sealed class DiskFullTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(1, 40)]
    [InlineData(3, 60)]
    public async Task ASmallDisk_LastsForManyWrites_AndAFullOneTakesWritesAgainAfterDeletions_AlsoAfterARestart(int nodes, int mebibytes)
    {
        const int bytes = 600_000;
        byte[] value = RandomNumberGenerator.GetBytes(bytes);
        int kept = 0;
        using TestDirectory home = TestDirectory.OnDisk();
        TestDirectory[] disks = [.. Enumerable.Range(0, nodes).Select(_ => TestDirectory.OnSmallFileSystem(mebibytes))];
        try
        {
            await using HostedCluster cluster = new(home.Path, [.. NodePlace.OnLoopback(nodes).Select((place, i) => place with { Data = Path.Combine(disks[i].Path, "data") })]);
            string[] all = [.. cluster.Nodes];
            await cluster.StartAsync(all);
            await using (TestClient client = await TestClient.ConnectAsync(cluster))
            {
                // More than the disk's size, but only 3 MB are alive.
                long start = Stopwatch.GetTimestamp();
                for (int i = 0; i < 150; i += 5)
                    await Task.WhenAll(Enumerable.Range(0, 5).Select(key => client.Clerk.PutAsync(Key(key), value)));
                output.WriteLine($"150 writes took {Stopwatch.GetElapsedTime(start).TotalSeconds:F1} s");

                // A merge may free some space between a refusal and the status.
                await Eventually.Holds("writes are refused, and the status says why", async () =>
                {
                    string refusal = await FillAsync(client.Clerk);
                    output.WriteLine($"{kept} values were taken, then: {refusal}");

                    // The leader knows its own folder, and of a follower only the name.
                    Assert.True(all.Zip(disks).Any(node =>
                        refusal.Contains($"Node {node.First} has no space left for its log in {node.Second.Path}", StringComparison.Ordinal)
                        || refusal.Contains($"Node {node.First}, which has a replica of", StringComparison.Ordinal)), refusal);
                    Assert.Equal(bytes, (await client.Clerk.GetAsync(Key(1))).Value.Length);
                    return (await cluster.ClientAsync("status")).Output.Contains("DiskFull", StringComparison.Ordinal);
                }, Expected.NoResponse);
                for (int i = 2; i < kept; i += 2) Assert.True(await client.Clerk.DeleteAsync(Key(i)));
            }

            await cluster.KillAsync(all);
            await cluster.StartAsync(all);
            await using (TestClient client = await TestClient.ConnectAsync(cluster))
            {
                Assert.Equal(bytes, (await client.Clerk.GetAsync(Key(1))).Value.Length);
                for (int i = 3; i < kept; i += 2) Assert.True(await client.Clerk.DeleteAsync(Key(i)));
                TimeSpan back = await Eventually.Holds("writes go on", async () =>
                {
                    await client.Clerk.PutAsync(Key(0), value);
                    return true;
                }, Expected.NoResponse, IsDiskFull);
                output.WriteLine($"writes went on after {back.TotalSeconds:F1} s");
                for (int i = 0; i < 50; i++) await client.Clerk.PutAsync(Key(i % 5), value);
                if (nodes == 1) await AnotherTakesTheSpaceAsync(client, disks[0]);
            }
        }
        finally
        {
            foreach (TestDirectory disk in disks) disk.Dispose();
        }

        async Task<string> FillAsync(IClerk clerk)
        {
            for (; ; kept++)
            {
                Assert.InRange(kept, 0, 2 * mebibytes);
                try
                {
                    await clerk.PutAsync(Key(kept), value);
                }
                catch (ClerkException e) when (e.Error == ClerkError.DiskFull)
                {
                    return e.Message;
                }
            }
        }

        static byte[] Key(int number) => BitConverter.GetBytes(number);
    }

    // No write makes this room: somebody else's file does, when it is deleted.
    private async Task AnotherTakesTheSpaceAsync(TestClient client, TestDirectory disk)
    {
        await client.Clerk.PutAsync("kept", "value");
        string ballast = disk.Fill();

        // Pre-allocated segments still accept some writes, small ones longer than large ones.
        ClerkException refusal = null!;
        foreach (int size in (int[])[256 * 1024, 16 * 1024, 1])
        {
            int taken;
            (taken, refusal) = await WriteUntilRefusedAsync(client.Clerk, disk, RandomNumberGenerator.GetBytes(size));
            output.WriteLine($"{taken} values of {size} bytes taken, then: {refusal.Message}");
        }

        Assert.Equal("value", await client.Clerk.GetStringAsync("kept"));
        Assert.Equal("DiskFull", (await client.StatusAsync("n1")).State);
        File.Delete(ballast);
        TimeSpan back = await Eventually.Holds("writes go on", async () =>
        {
            await client.Clerk.PutAsync("after", "space");
            return true;
        }, Expected.NoResponse, IsDiskFull);
        output.WriteLine($"writes went on {back.TotalMilliseconds:F0} ms after space returned");
        Assert.Equal(("value", "space"), (await client.Clerk.GetStringAsync("kept"), await client.Clerk.GetStringAsync("after")));
        await Eventually.Holds("the replica has space", async () => (await client.StatusAsync("n1")).State == "Running",
            Expected.FailedCall);
    }

    private static bool IsDiskFull(Exception e) => e is ClerkException { Error: ClerkError.DiskFull };

    private static async Task<(int Taken, ClerkException Refusal)> WriteUntilRefusedAsync(IClerk clerk, TestDirectory disk, byte[] value)
    {
        int taken = 0;
        ClerkException? refusal = null;

        // The leader may be lost for lack of space too, and then its last batch's fate is unknown. Once the nodes have settled, nothing of a refused write happened.
        await Eventually.Holds("a write is refused for lack of space, and surely did not happen", async () =>
        {
            try
            {
                for (; ; taken++)
                {
                    // Otherwise the space of deleted snapshots is enough for as long as writes are slow.
                    if (taken % 10 == 0) disk.Fill();
                    await clerk.PutAsync(BitConverter.GetBytes(taken % 10), value);
                }
            }
            catch (ClerkException e)
            {
                refusal = e;
                return e is { Error: ClerkError.DiskFull, Outcome: OperationOutcome.DidNotHappen };
            }
        });
        return (taken, refusal!);
    }
}
