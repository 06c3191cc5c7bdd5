using Quorleans.Clerk;
using Quorleans.Providers.States;

namespace Quorleans.Archive.Tests;

/// <summary>Restores into a running application.</summary>
[Slow]
public sealed class PartialRestoreTests(RestoredShop shop) : IClassFixture<RestoredShop>
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task StateOfTheOldProvider_GoesBackToItsCopy_AndANewOneIsRemoved()
    {
        string large = new('l', 3 << 19);
        string[] keys = ["read", "changed", "cleared", "large", "unmarked", "earlier", "purged", "new"];
        foreach (string key in keys[..^1]) shop.Old[$"moved/{key}"] = key == "large" ? large : "tea";
        await shop.Grain("moved/purged").ReadAsync();
        await RunAsync("grains delete moved purged --force --purge", 0, "deleted");
        string good = await shop.App.AwaitPointAsync();

        await shop.Grain("moved/read").ReadAsync();
        foreach (string key in keys.Except(["read", "purged"]))
            await shop.Grain($"moved/{key}").WriteAsync(key == "cleared" ? null : "bad");
        await RunAsync("grains put moved purged {}", 0, "created");
        // One copy still waits for its mark, and one has that of an earlier release.
        IClerk store = shop.App.Clerk.ForSystemKeys();
        await store.DeleteAsync(ImportMark.KeyOf(KeyOf("unmarked")), Cancel);
        await store.PutAsync(ImportMark.IntentOf(KeyOf("unmarked")), ReadOnlyMemory<byte>.Empty, Cancel);
        await store.PutAsync(ImportMark.KeyOf(KeyOf("earlier")), ImportMark.Foreign.Encode(), Cancel);
        await shop.App.AwaitPointAsync();

        await RunAsync($"archive restore --at {good} --type moved --remove-imported", 1, "7 to remove");
        await RunAsync($"archive restore --at {good} --type moved --yes", 0, "ok, 2 replaced, 1 created, 2 removed, 2 kept");
        string?[] expected = ["tea", "tea", "tea", large, "bad", "bad", null, null];
        Assert.Equal(expected, await Task.WhenAll(keys.Select(key => shop.Grain($"moved/{key}").ReadAsync())));
        Assert.Equal(expected, keys.Select(key => shop.Old.GetValueOrDefault($"moved/{key}")));

        static byte[] KeyOf(string key) => new StateScope("default", "").StateOf(GrainId.Create("moved", key), "state").Record;
    }

    [Fact]
    public async Task Copy_IsAnnouncedBeforeItsWrite_UntilItHasItsMark()
    {
        // The unique index refuses the second copy.
        foreach ((string user, bool isAnnounced) in ((string, bool)[])[("user/first", false), ("user/second", true)])
        {
            shop.Old[user] = "shared";
            Assert.Equal("shared", await shop.Grain(user).ReadAsync());
            byte[] intent = ImportMark.IntentOf(new StateScope("default", "").StateOf(GrainId.Parse(user), "state").Record);
            Assert.Equal(isAnnounced, (await shop.App.Clerk.ForSystemKeys().GetAsync(intent, Cancel)).Found);
        }
    }

    [Fact]
    public async Task ImportedItems_Stay_UnlessTheImportIsUndone()
    {
        string good = await shop.App.AwaitPointAsync(), file = shop.App.Data + ".jsonl";
        await File.WriteAllTextAsync(file, """
            {"service":"default","type":"box","key":"a","name":"n","state":1}
            {"service":"default","type":"box","key":"a","reminder":"r","startAt":"2999-01-01T00:00:00Z","period":"01:00:00"}
            """, Cancel);
        await RunAsync($"grains import {file}", 0, "");
        await RunAsync("grains put box a 2 --force", 0, "replaced");
        await shop.App.AwaitPointAsync();
        await RunAsync($"archive restore --at {good} --type box", 1, "  - 2\n  + 1\nkeep     reminder \"r\" of box/a");
        await RunAsync($"archive restore --at {good} --type box --remove-imported", 1, "2 to remove");
    }

    [Fact]
    public async Task Repetition_DeactivatesTheGrainsOfTheFirstAttempt_AndNoUnchangedOne()
    {
        (ITextGrain written, ITextGrain removed, ITextGrain other) = (shop.Grain("cart/w"), shop.Grain("cart/r"), shop.Grain("cart/o"));
        await Task.WhenAll(written.WriteAsync("good"), other.WriteAsync("good"));
        string good = await shop.App.AwaitPointAsync(), activation = await other.GetActivationAsync(), file = shop.App.Data + ".json";
        await RunAsync($"grains get cart w --output {file}", 0, "");
        await Task.WhenAll(written.WriteAsync("bad"), removed.WriteAsync("bad"));

        // A killed restore leaves the same.
        await RunAsync($"grains put cart w --file {file} --force", 0, "replaced");
        await RunAsync("grains delete cart r --force", 0, "cleared");
        await RunAsync($"archive restore --at {good} --type cart", 0, "nothing differs");
        Assert.Equal("bad", await written.ReadAsync());
        await RunAsync($"archive restore --at {good} --type cart --yes", 0, "nothing differs");
        Assert.Equal(("good", null, activation), (await written.ReadAsync(), await removed.ReadAsync(), await other.GetActivationAsync()));
    }

    [Fact]
    public async Task PrintedTime_AndPrintedCommand_WorkWhenPasted()
    {
        const string key = @"CORP\tom's$";
        ITextGrain tom = shop.Grain($"cart/{key}");
        await tom.WriteAsync("good");
        string good = await shop.App.AwaitPointAsync();
        await tom.WriteAsync("bad");
        await shop.App.Clerk.PutAsync(key, "later", Cancel);

        Printed grain = await RunAsync($"archive restore --at {good} --grain cart/{key} --yes", 0, $"Restore point: {good}");
        Assert.Equal("good", await tom.ReadAsync());
        (await ArchivedApplication.UndoAsync(grain)).Expect(0, "ok, 1 replaced");
        Assert.Equal("bad", await tom.ReadAsync());
        Printed prefix = await RunAsync($"archive restore --at {good} --prefix {key} --yes", 0, "  - \"later\"");
        (await ArchivedApplication.UndoAsync(prefix)).Expect(0, "1 created");
    }

    [Fact]
    public async Task Preview_ShowsValues_EndedSubscriptions_AndDoubledUniqueValues()
    {
        (ITextGrain ann, ITextGrain bob, string start) = (shop.Grain("user/ann"), shop.Grain("user/bob"), new('a', 100));
        await ann.SubscribeAsync(true);
        await ann.WriteAsync($"{start}@home{start}");
        await bob.SubscribeAsync(true);
        string good = await shop.App.AwaitPointAsync();
        await ann.SubscribeAsync(false);
        await ann.WriteAsync($"{start}@work{start}");
        await bob.WriteAsync($"{start}@home{start}");

        Printed one = await RunAsync($"archive restore --at {good} --grain user/ann", 1, "  - Text: …aaaaaaaaa@work");
        one.Expect(1, "1 stream subscription ended").Expect(1, "user/ann to \"shop/news/all\"").Expect(1, "user/bob has it now");
        Assert.All((one.Output + one.Error).Split('\n'), static line => Assert.InRange(line.Length, 0, 80));
        Assert.DoesNotContain("warning", (await RunAsync($"archive restore --at {good} --grain user/bob", 1, "+ Text: \"True\"")).Error);
        Assert.DoesNotContain("unique", (await RunAsync($"archive restore --at {good} --type user", 1, "1 stream subscription")).Error);
    }

    [Fact]
    public async Task GrainOfABackup_IsDeactivated()
    {
        (ITextGrain eve, string file) = (shop.Grain("cart/eve"), shop.App.Data + ".qbackup");
        await eve.WriteAsync("good");
        await RunAsync($"backup {file}", 0, "");
        await eve.WriteAsync("bad");
        await RunAsync($"restore {file} --grain cart/eve --add-prefix a", 2, "takes no --add-prefix");
        await RunAsync($"restore {file} --grain cart/eve --overwrite", 0, "1 differed");
        Assert.Equal("good", await eve.ReadAsync());
    }

    private async Task<Printed> RunAsync(string line, int status, string text) => (await shop.App.RunAsync(line)).Expect(status, text);
}
