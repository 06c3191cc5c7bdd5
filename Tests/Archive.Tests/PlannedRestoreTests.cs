using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.Providers;
using Quorleans.Tests.Shared;

namespace Quorleans.Archive.Tests;

/// <summary>Restores into more nodes than one group has.</summary>
[Slow]
public sealed class PlannedRestoreTests : IDisposable
{
    private const int Keys = 400, Nodes = 4;
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task EachNode_RestoresItsShare_AndTogetherTheyHaveEverything(bool usesBackup)
    {
        await using ArchivedApplication shop = new(1, _folder.Path, "shop"), copy = new(Nodes, _folder.Path, "copy");
        await shop.StartAsync();
        long[] versions = await Task.WhenAll(Enumerable.Range(0, Keys).Select(i => shop.Clerk.PutAsync($"k/{i}", $"{i}", Cancel)));
        await shop.Note("ann").WriteAsync("apples");
        await shop.AwaitPointAsync();
        (await shop.RunAsync($"backup {shop.Data}.qbackup")).Expect(0, "");
        await shop.StopAsync();

        string plan = Path.Combine(_folder.Path, "plan.json");
        string restore = usesBackup ? $"restore {shop.Data}.qbackup" : $"archive restore --archive {shop.Archive}";
        (await copy.RunAsync($"{restore} --plan {plan} --nodes n1,n2,n3,n4")).Expect(0, "at most 75 %");
        (await copy.RunAsync($"{restore} --plan {plan} --nodes n1,n2,n3")).Expect(2, "never replaced");
        (await copy.RunAsync($"{restore} --plan {plan} --node n5 --to {copy.Data}")).Expect(2, "has no n5");
        (await copy.RunAsync($"{restore} --plan {plan}.hosts --nodes shop-1,shop-2,shop-3")).Expect(0, "are n1 to n3");
        string text = await File.ReadAllTextAsync(plan, Cancel);
        await File.WriteAllTextAsync($"{plan}.edited", text.Replace("n4", "n5", StringComparison.Ordinal), Cancel);
        (await copy.RunAsync($"{restore} --plan {plan}.edited --node n1 --to {copy.Data}")).Expect(2, "checksum");

        await File.WriteAllTextAsync(plan, text.ReplaceLineEndings("\r\n"), System.Text.Encoding.Unicode, Cancel);
        Directory.CreateDirectory(copy.Data);
        foreach (string node in Enumerable.Range(1, Nodes).Select(static i => $"n{i}"))
        {
            string disk = Path.Combine(_folder.Path, node);
            Printed restored = (await copy.RunAsync($"{restore} --plan {plan} --node {node} --to {disk}")).Expect(0, "ok, ");
            Assert.Matches("ok, [23][0-9][0-9] keys", restored.Output);
            Directory.Move(Path.Combine(disk, node), Path.Combine(copy.Data, node));
        }

        await copy.StartAsync();
        Assert.Equal(Keys, await copy.Clerk.ScanAllAsync(new ScanRequest { Prefix = "k/"u8.ToArray() }, Cancel).CountAsync(Cancel));
        Assert.True(await copy.Clerk.PutAsync("k/0", "new", Cancel) > versions.Max() + int.MaxValue);
        Assert.Equal("apples", await copy.Note("ann").ReadAsync());
        GrainStates states = copy.Silos.ServicesOf(0).GetRequiredService<GrainStates>();
        await states.WaitForIndexAsync(NoteGrain.ByInitial, cancellationToken: Cancel).WaitAsync(Eventually.Timeout, Cancel);
        Assert.Single((await states.FindAsync(NoteGrain.ByInitial, "a", cancellationToken: Cancel)).Items);
        (await copy.RunAsync("leave 101")).Expect(0, "");
        await copy.PrintsAsync("shards --verify", "Status = 0");
    }

    [Fact]
    public async Task TwoMissingShares_AreNamedByDoctor_AndItsRemedyBringsAllKeysBack()
    {
        await using ArchivedApplication shop = new(1, _folder.Path, "shop");
        await using ArchivedApplication copy = new(Nodes, _folder.Path, "copy") { Configure = static node => node.MayCreateStore = false };
        await shop.StartAsync();
        await Task.WhenAll(Enumerable.Range(0, Keys).Select(i => shop.Clerk.PutAsync($"k/{i}", $"{i}", Cancel)));
        (await shop.RunAsync($"backup {shop.Data}.qbackup")).Expect(0, "");
        await shop.StopAsync();

        string restore = $"restore {shop.Data}.qbackup --plan {Path.Combine(_folder.Path, "plan.json")}";
        (await copy.RunAsync($"{restore} --nodes n1,n2,n3,n4")).Expect(0, "");
        Directory.CreateDirectory(copy.Data);
        await RestoreAsync("n1");
        await RestoreAsync("n2");
        await copy.StartAsync();

        // The autopilot first gives both nodes their votes in the groups that have a majority. The remedy must still work then.
        await copy.PrintsAsync("doctor", "Node n3 has an empty disk, and so no vote in g102, g103.");
        await copy.PrintsAsync("doctor", "Node n4 has an empty disk, and so no vote in g102, g103.");
        Printed doctor = (await copy.RunAsync("doctor")).Expect(1, "If n3 or n4 has never had its share of a restore");
        Assert.DoesNotContain("The autopilot repairs this", doctor.Output, StringComparison.Ordinal);

        foreach (int silo in (int[])[2, 3])
        {
            await copy.Silos.StopAsync(silo);
            Directory.Move(Path.Combine(copy.Data, $"n{silo + 1}"), Path.Combine(_folder.Path, $"empty{silo}"));
            await RestoreAsync($"n{silo + 1}");
            await copy.StartAsync(silo);
        }

        Assert.Equal(Keys, await copy.Clerk.ScanAllAsync(new ScanRequest { Prefix = "k/"u8.ToArray() }, Cancel).CountAsync(Cancel));
        await copy.PrintsAsync("doctor", "every group has all of its votes");

        async Task RestoreAsync(string node)
        {
            string disk = Path.Combine(_folder.Path, node);
            (await copy.RunAsync($"{restore} --node {node} --to {disk}")).Expect(0, "ok, ");
            Directory.Move(Path.Combine(disk, node), Path.Combine(copy.Data, node));
        }
    }
}
