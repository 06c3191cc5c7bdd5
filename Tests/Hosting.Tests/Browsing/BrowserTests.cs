using System.Net;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Hosting.Browsing;
using Quorleans.KeyValue;
using Quorleans.MapReduce.Jobs;
using Quorleans.Processes.Tests.Processes;
using Quorleans.Providers;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.States;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>The content of the browser's views.</summary>
[Slow]
public sealed partial class BrowserTests(BrowsedSilo silo) : IClassFixture<BrowsedSilo>
{
    private const string Markup = "\"'><img src=x>";

    [Fact]
    public async Task States_AreListedPageByPage_AndFoundByTheirKeys()
    {
        string[] keys = [.. Enumerable.Range(0, 120).Select(static i => $"{i:X}").Order(StringComparer.Ordinal)];
        Guid id = Guid.NewGuid();
        await Task.WhenAll(keys.Select(key => silo.WriteAsync(GrainId.Create("account", key), """{"$id":"1","Sum":7}""")));
        await silo.WriteAsync(GrainId.Create("account2", id.ToString("N")), "1");

        Seen list = (await (await silo.GetAsync("?")).FollowAsync("account")).Shows("""{"Sum":7}""", "19 bytes");
        Assert.Equal(keys.Order(), (await list.ListAsync("grain")).Order());
        Assert.Equal(17, (await (await TypeAsync("account", "&search=3")).ListAsync("grain")).Count);
        Assert.Equal(["2A", "42"], await (await TypeAsync("account", "&search=42")).ListAsync("grain"));
        Assert.Equal([id.ToString("N")], await (await TypeAsync("account2", $"&search={id}")).ListAsync("grain"));
        Assert.Equal(HttpStatusCode.BadRequest, (await TypeAsync("account", "&from=JGRhdGE")).Status);
    }

    [Fact]
    public async Task Keys_AreShownAndFound_AsTheApplicationWritesThem()
    {
        const string id = "0f8fad5b-d9cb-469f-a165-70867728950e";
        foreach (GrainShape type in (GrainShape[])[new("number", KeyKinds.IntegerCompound, []), new("guid", KeyKinds.Guid, [])])
            await silo.Store.PutAsync(ShapeCatalog.KeyOf(BrowsedSilo.Scope, type), ShapeCatalog.Encode(type));
        foreach (string key in (string[])["2A", "2A+eu", "2A0", "42"]) await silo.WriteAsync(GrainId.Create("number", key), "1");
        await silo.WriteAsync(GrainId.Create("guid", Guid.Parse(id).ToString("N")), "1");

        Assert.Equal(["42", "42+eu"], await (await TypeAsync("number", "&search=42")).ListAsync("grain"));
        Assert.Equal([id], await (await TypeAsync("guid", "&search=0F8FAD5B-D9")).ListAsync("grain"));
        Seen grain = (await (await TypeAsync("number", "&search=0x42")).FollowAsync("66")).Shows("number/66");
        await (await grain.FollowAsync("History")).AwaitAsync("--grain number/66 --key-type integer");

        foreach (string key in (string[])["2A", "42"])
            await silo.WriteAsync(GrainId.Create("owner", "o"), $$$"""{"Id":{"Type":"number","Key":"{{{key}}}"}}""");
        Seen owner = await silo.GetAsync("?view=grain&service=app&type=owner&key=o");
        Assert.Contains(owner.Links, static link => link.Text == "number/66");
        await (await owner.FollowAsync("History")).AwaitAsync("Id: number/42 → number/66");
    }

    [Fact]
    public async Task Indexes_FindValuesAndRanges_AlsoInAProcessThatDoesNotDeclareThem()
    {
        IGrainStorage storage = silo.App.Services.GetRequiredService<IGrainStorage>();
        await Task.WhenAll(Enumerable.Range(0, 70).Select(i => storage.WriteStateAsync(
            "state", GrainId.Create("ticket", $"t{i}"), new GrainState<Ticket>(new(i == 9 ? DayOfWeek.Friday : DayOfWeek.Monday, i)))));
        GrainStates states = silo.App.Services.GetRequiredService<GrainStates>();
        await Task.WhenAll(states.WaitForIndexAsync(BrowsedSilo.ByDay), states.WaitForIndexAsync(BrowsedSilo.BySeat));

        (await TypeAsync("ticket")).Shows("Index day (Int32)", "Index seat (Int32)");
        Assert.Equal(["t9"], await (await TypeAsync("ticket", "&index=day&value=Friday")).ListAsync("grain"));
        Assert.Equal(69, (await (await TypeAsync("ticket", "&index=day&value=Monday")).ListAsync("grain")).Distinct().Count());
        Assert.Equal(["t9", "t10", "t11"], await (await TypeAsync("ticket", "&index=seat&value=9&last=11")).ListAsync("grain"));
        (await TypeAsync("ticket", "&index=seat&value=x")).Shows("has values of the type Int32, and 'x' is none");
        (await ServeAsync(new WatchedClerk(silo.Store), "?view=type&service=app&type=ticket&index=seat&value=12"))
            .Shows("Found by seat", "t12");
    }

    [Fact]
    public async Task Grain_HasItsRemindersAndWaitingEvents_AndIsNotActivated()
    {
        GrainId grain = silo.App.Services.GetRequiredService<IGrainFactory>().GetGrain<IBrowsedGrain>("one").GetGrainId();
        await silo.WriteAsync(grain, """{"$id":"1","Lines":{"$type":"System.List","$values":[1,"two"]}}""");
        await silo.App.Services.GetRequiredService<IReminderTable>().UpsertRow(new ReminderEntry
        {
            GrainId = grain, ReminderName = Markup, Period = TimeSpan.FromDays(1),
            StartAt = new DateTime(2100, 1, 2, 0, 0, 0, DateTimeKind.Utc),
        });
        StreamStore provider = await CreateProviderAsync("mail");
        byte[] entry = QueueOutbox.Encode([Event("news", DateTimeOffset.UnixEpoch)], KeyValueLimits.Default).Single();
        await silo.Store.PutAsync(provider.Outboxes[1].NewKey(BrowsedSilo.Scope.StateOf(grain, "").Tag, 1), entry);
        await silo.Store.PutAsync(provider.Outboxes[1].NewKey("{app/browsed/one2}"u8.ToArray(), 1), entry);

        Seen page = await (await TypeAsync("browsed")).FollowAsync("one");

        page.Shows("Lines: 2 items 0: 1 1: \"two\"", $"{Markup} 1.00:00:00 2100-01-02 00:00:00 UTC");
        page.Shows("Size news/k 1970-01-01 00:00:00 UTC 3 bytes");
        Assert.Equal(2, page.Text.Split("news/k").Length);
        Assert.DoesNotContain("<img", page.Html, StringComparison.Ordinal);
        await (await page.FollowAsync("History")).AwaitAsync("Restore this version");
        Assert.Equal(0, BrowsedGrain.Activations);
        await silo.App.Services.GetRequiredService<IGrainFactory>().GetGrain<IBrowsedGrain>(grain).Call();
        Assert.Equal(1, BrowsedGrain.Activations);
    }

    [Fact]
    public async Task OddNames_LeadToTheirOwnValues_AndStayText()
    {
        string[] texts =
            [Markup, "../..", "a/b?c=d&e#f%41+ ", "line\r\nend\0", "~YQ", "é\u202e", new string('x', 3_000), new string('é', 9_000)];
        byte[][] names = [.. texts.Select(Encoding.UTF8.GetBytes), [0xFF, 0xC0, (byte)'<']];
        foreach ((int i, byte[] name) in names.Index())
        {
            await silo.WriteAsync(new GrainId(GrainType.Create(Markup), new IdSpan(name)), $$"""{"<img src=x>":"number {{i}}"}""");
            if (name.Length < 4_000)
                await silo.Store.PutAsync((byte[])[.. "odd/"u8, .. name], Encoding.UTF8.GetBytes($"{Markup} number {i}"));
        }

        (Seen grains, Seen keys) = (await (await silo.GetAsync("?")).FollowAsync(Markup), await silo.GetAsync("?view=keys&prefix=odd/"));
        List<Seen> pages = [grains, keys];
        foreach ((int i, byte[] name) in names.Index())
        {
            Seen grain = (await grains.FollowAsync(Show.Name(name))).Shows($"<img src=x>: \"number {i}\"");
            pages.AddRange(grain, await (await grain.FollowAsync("History")).AwaitAsync($"number {i}"));
            if (name.Length < 4_000) pages.Add((await keys.FollowAsync(Show.Name([.. "odd/"u8, .. name]))).Shows($"{Markup} number {i}"));
        }

        foreach (byte[] name in names.Where(static name => name.Length < 100))
        {
            string shown = Uri.EscapeDataString(Show.Name(name));
            Assert.Equal([Show.Name(name)], await (await TypeAsync(Uri.EscapeDataString(Markup), $"&search={shown}")).ListAsync("grain"));
            Assert.Single(await (await silo.GetAsync($"?view=keys&prefix=odd/{shown}")).ListAsync("key"));
        }

        foreach (string query in (string[])["view=", "view=job&id=", "view=keys&prefix=", "view=type&service=app&type=t&search="])
            pages.Add(await silo.GetAsync($"?{query}{Uri.EscapeDataString(Markup)}"));
        Assert.DoesNotContain(pages, static page => page.Html.Contains("<img", StringComparison.Ordinal) || page.Html.Contains('\u202e'));
    }

    [Theory]
    [InlineData("cart", "a/b+c", "shop", "", "--grain cart/a/b+c --key-type text --service shop")]
    [InlineData("cart", "'; ls\n", "my shop", "p", "--grain cart/JzsgbHMK --key-type base64 --service 'my shop' --key-prefix p")]
    [InlineData("box`1[[int]]", "$(ls)", "shop", "", "--grain 'box`1[[int]]/JChscyk=' --key-type base64 --service shop")]
    [InlineData("a'b", "k", "shop", "", null)]
    [InlineData("a/b", "k", "shop", "", null)]
    [InlineData("@file", "k", "shop", "", null)]
    [InlineData("cart", "k", "a&b", "", null)]
    [InlineData("cart", "k", "shop", "a\u2019b", null)]
    [InlineData("cart", "k", "a\nb", "", null)]
    public void RestoreCommand_MeansTheSameInEveryShell_OrIsLeftOut(string type, string key, string service, string prefix, string? rest) =>
        Assert.Equal(
            rest is null ? null : $"quorleans archive restore --at 1970-01-01T00:00:01.500Z {rest}",
            RestoreCommand.For(GrainNames.None, new StateScope(service, prefix), GrainId.Create(type, key), 1_500));

    [Fact]
    public async Task HugeState_ShowsItsBeginning_WithoutBeingRead()
    {
        GrainId grain = GrainId.Create("huge", "h");
        string items = string.Concat(Enumerable.Repeat($"\"{new string('x', 1_021)}\",", (64 << 10) - 1));
        byte[] content = Encoding.UTF8.GetBytes($$"""{"$id":"1","Name":"first","Items":[{{items}}0]}""");
        await silo.WriteAsync(grain, content);

        WatchedClerk clerk = new(silo.Store);
        Seen page = (await ServeAsync(clerk, "?view=grain&service=app&type=huge&key=h"))
            .Shows("64.0 MiB", "Name: \"first\"", "its first 1.0 MiB");
        (await ServeAsync(clerk, "?view=type&service=app&type=huge")).Shows("64.0 MiB");
        Assert.InRange(clerk.Bytes, 1 << 20, 8 << 20);
        Assert.InRange(page.Html.Length, 1, 200_000);
        (await (await page.FollowAsync("923 more")).FollowAsync("823 more")).Shows("› Items", " 299: ");
        Assert.Equal(content.Length, (await page.FollowAsync("Download")).Html.Length);
        await (await page.FollowAsync("History")).AwaitAsync("Too large to compare here: new, then 64.0 MiB");
    }

    [Theory]
    [InlineData("""{"a":[1,{"b":2},tr""", """{"a":[1,{"b":2}]}""")]
    [InlineData("""{"a":1,"b":""", """{"a":1}""")]
    [InlineData("\u0001binary", null)]
    public void BeginningOfJson_IsCompleted(string beginning, string? completed) => Assert.Equal(
        completed, StateText.Complete(Encoding.UTF8.GetBytes(beginning)) is { } json ? Encoding.UTF8.GetString(json) : null);

    [Fact]
    public async Task BinaryAndDamagedStates_AreShown_BesideTheOthers()
    {
        GrainId Grain(string key) => GrainId.Create("mixed", key);
        await silo.WriteAsync(Grain("a-damaged"), """{"Good":1}""");
        await silo.Store.PutAsync(BrowsedSilo.Scope.StateOf(Grain("a-damaged"), "state").Record, "rubbish"u8.ToArray());
        await silo.WriteAsync(Grain("binary"), [0, 1, 0xFF, (byte)'A']);
        await silo.WriteAsync(Grain("deep"), new string('[', 900) + new string(']', 900));
        await silo.WriteAsync(Grain("text"), $$"""{"Blob":"{{new string('é', 3 << 20)}}"}""");
        await silo.WriteAsync(Grain("torn"), new byte[3 << 19]);
        byte[] parts = [.. BrowsedSilo.Scope.StateOf(Grain("torn"), "state").PartList, (byte)'/'];
        await silo.Store.DeleteAsync((await silo.Store.ScanAsync(new ScanRequest { Prefix = parts })).Items[0].Key);

        Seen list = (await (await silo.GetAsync("?")).FollowAsync("mixed")).Shows("damaged", "not JSON");

        (await list.FollowAsync("binary")).Shows("0000  00 01 FF 41", "...A");
        (await (await list.FollowAsync("deep")).FollowAsync("1 more")).Shows("Whole value");
        (await list.FollowAsync("text")).Shows("Blob: \"ééé");
        (await list.FollowAsync("torn")).Shows("Parts of this state are missing");
        Seen damaged = (await list.FollowAsync("a-damaged")).Shows("it is not a grain state's record", "rubbish");
        (await (await damaged.FollowAsync("History")).AwaitAsync("(7 bytes)")).Shows("""{"Good":1}""");
    }

    [Fact]
    public async Task History_HasPages_AndComparesAnyTwoVersions_AlsoInParts()
    {
        GrainId grain = GrainId.Create("counter", "c");
        for (int i = 0; i < 60; i++)
            await silo.WriteAsync(grain, $$"""{"Count":{{i}},"Pad":"{{new string('x', i == 59 ? 3 << 19 : 0)}}"}""");
        const string history = "?view=history&service=app&type=counter&key=c&state=state";
        Seen newest = await (await silo.GetAsync(history)).AwaitAsync("Count: 58 → 59");
        Seen older = (await newest.FollowAsync("Older changes")).Shows("Count: 8 → 9", """{"Count":0,"Pad":""}""");
        string[] versions = [.. newest.Links.Concat(older.Links).Select(static link => link.Url.Split("&to="))
            .Where(static halves => halves.Length == 2 && !halves[1].Contains('&', StringComparison.Ordinal))
            .Select(static halves => halves[1])];
        Assert.Equal(60, versions.Distinct().Count());

        (await silo.GetAsync($"{history}&from={versions[^1]}&to={versions[2]}")).Shows("Compare Count: 0 → 57");
        // Many of the writes share a restore point. Only the last one of each may have its command.
        List<string> commands = [];
        foreach (string version in versions.Distinct())
            if ((await silo.GetAsync($"{history}&to={version}")).Text.Split("restore --at ") is [_, var rest]) commands.Add(rest);
        Assert.Contains("--grain counter/c", commands[0], StringComparison.Ordinal);
        Assert.Distinct(commands);
        Assert.Equal(HttpStatusCode.NotFound, (await silo.GetAsync($"{history}&to=999999")).Status);
        (await ServeAsync(new WatchedClerk(silo.Store), history)).Shows("A history needs an archive");

        await silo.Store.DeleteAsync(BrowsedSilo.Scope.StateOf(grain, "state").Record);
        await (await (await TypeAsync("counter", "&search=c")).FollowAsync("Look for it in the archive"))
            .AwaitAsync("The state was cleared");
    }

    [Fact]
    public async Task Streams_ShowTheBacklogWithItsAge_AndTheErrorsOfEventsThatWereSetAside()
    {
        QueueLog queue = (await CreateProviderAsync("failing")).Queues[0];
        DateTimeOffset sent = DateTimeOffset.UtcNow.AddHours(-3.5);
        await queue.AppendAsync([Event("a", sent), Event("b", sent)], CancellationToken.None);
        await Task.WhenAll(Enumerable.Range(1, 55).Select(i => queue.SetAsideAsync(
            new RecordPart(Event("a", sent), 0, 1),
            new SetAsideRecord(i, Guid.Empty, "a/k", "cart/ann", 1, sent, sent, $"{Markup} no. {i}.") { StackTrace = $"at Pay{Markup}" },
            static _ => $"Payment {Markup}", CancellationToken.None)));

        Seen streams = (await silo.GetAsync("?view=streams"))
            .Shows("Provider app/failing", "0 2 92 bytes 3 h 55 events", $"{Markup} no. 1.");

        Seen rest = await (await streams.FollowAsync("55 events")).Shows("no. 50.").FollowAsync("Next page");
        rest.Shows("no. 51.", "no. 55.", $"quorleans streams resend 0-37-{Guid.Empty:N}", "cart/ann");
        rest.Shows($"Content Payment {Markup}", $"Stack trace at Pay{Markup}");
        Assert.DoesNotContain("no. 50.", rest.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("<img", streams.Html + rest.Html, StringComparison.Ordinal);

        await using Browser status =
            await Browser.OpenAsync((await streams.FollowAsync("Status")).Address, Path.Combine(silo.Folder, "chromium-streams"));
        await Eventually.Holds("the status page warns", async () => await status.EvaluateAsync(
            "document.getElementById('alarms')?.innerText.includes('Events of app/failing are set aside')") == "true");
        Assert.NotEqual("All is well", await status.EvaluateAsync("byId('summary').textContent"));
    }

    [Fact]
    public async Task Reminders_AreListedPageByPage_WithLinksToTheirGrains()
    {
        string[] grains = [.. Enumerable.Range(100, 60).Select(static i => $"alarm/k{i}")];
        IReminderTable table = silo.App.Services.GetRequiredService<IReminderTable>();
        await Task.WhenAll(grains.Select(grain => table.UpsertRow(new ReminderEntry
        {
            GrainId = GrainId.Parse(grain), ReminderName = "ring", Period = TimeSpan.FromHours(2), StartAt = DateTime.UtcNow.AddYears(1),
        })));
        Seen list = (await (await silo.GetAsync("?")).FollowAsync("Reminders")).Shows("app ring 02:00:00");
        List<string> listed = (await list.ListAsync("grain")).FindAll(static name => name.StartsWith("alarm/", StringComparison.Ordinal));
        Assert.Equal(grains, listed.Order(StringComparer.Ordinal));
        (await list.FollowAsync(listed[0])).Shows(listed[0], "ring 02:00:00");
    }

    [Fact]
    public async Task GrainReference_IsALink()
    {
        IBrowsedGrain target = silo.App.Services.GetRequiredService<IGrainFactory>().GetGrain<IBrowsedGrain>("far");
        await silo.WriteAsync(target.GetGrainId(), """{"Name":"target"}""");
        await silo.App.Services.GetRequiredService<IGrainStorage>()
            .WriteStateAsync("state", GrainId.Create("holder", "h"), new GrainState<List<IBrowsedGrain>>([target]));
        (await (await silo.GetAsync("?view=grain&service=app&type=holder&key=h")).FollowAsync("browsed/far")).Shows("Name: \"target\"");
    }

    [Fact]
    public async Task Difference_ShowsTheChangedPartOfALongText()
    {
        (string start, string end) = (string.Concat(Enumerable.Repeat("a😀", 2_000)), new string('z', 2_000));
        foreach (string word in (string[])["old", "newer"])
            await silo.WriteAsync(GrainId.Create("letter", "l"), $$"""{"Text":"{{start}}{{word}}{{end}}"}""");
        await (await silo.GetAsync("?view=history&service=app&type=letter&key=l"))
            .AwaitAsync($"Text: \"…{start[^20..]}old{end[..20]}…\" → \"…{start[^20..]}newer{end[..20]}…\"");
    }

    [Fact]
    public async Task Keys_ShowTheirTimesToLive()
    {
        await silo.Store.PutAsync("visit/short", "1", TimeSpan.FromHours(54.5));
        await silo.Store.PutAsync("visit/forever", "2");
        Seen list = await silo.GetAsync("?view=keys&prefix=visit/");
        Assert.Matches(@"visit/forever 1 byte \d+ 2 visit/short 1 byte \d+ 2 d 6 h 1", list.Text);
        (await list.FollowAsync("visit/short")).Shows("expires in 2 d 6 h");
        Assert.DoesNotContain("expires", (await list.FollowAsync("visit/forever")).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Keys_AreListedByPrefix_PageByPage()
    {
        string[] keys = [.. Enumerable.Range(100, 110).Select(static i => $"user/{i}")];
        await Task.WhenAll(keys.Append("users").Select(key => silo.Store.PutAsync(key, """{"name":"ann"}""")));
        Seen list = await silo.GetAsync("?view=keys&prefix=user/");
        Assert.Equal(keys, await list.ListAsync("key"));
        Seen key = (await list.FollowAsync("user/100")).Shows("14 bytes", "name: \"ann\"");
        Assert.Equal("""{"name":"ann"}""", (await key.FollowAsync("Download")).Html);
    }

    [Fact]
    public async Task Job_ShowsTheProgressOfItsTasks()
    {
        string input = Path.Combine(silo.Folder, "words.txt");
        await File.WriteAllTextAsync(input, "one two two");
        JobSpec spec = new() { Id = "job-1", Application = "wordcount", Inputs = [input], Output = input + "-out" };
        await silo.App.Services.GetRequiredService<IJobs>().SubmitAsync(spec);
        Seen list = await (await silo.GetAsync("?view=jobs")).AwaitAsync("wordcount Done 1 of 1");
        Seen job = (await list.FollowAsync("job-1")).Shows("11 bytes of 11 bytes", "n1 done");
        Assert.Contains("<progress max=\"100\" value=\"100\">", job.Html, StringComparison.Ordinal);
    }

    private static StreamRecord Event(string stream, DateTimeOffset sent) =>
        StreamRecord.Create(StreamId.Create(stream, "k"), sent, 1, [], "abc"u8);

    private Task<Seen> TypeAsync(string type, string rest = "") => silo.GetAsync($"?view=type&service=app&type={type}{rest}");

    // No silo runs this provider, so its events stay where they are.
    private async Task<StreamStore> CreateProviderAsync(string name)
    {
        StreamStore provider = new(silo.Store, StreamStore.NameOf("app", name), 2, TimeProvider.System);
        await provider.CreateAsync(CancellationToken.None);
        return provider;
    }
}

public interface IBrowsedGrain : IGrainWithStringKey
{
    Task Call();
}

public sealed class BrowsedGrain : Grain, IBrowsedGrain
{
    public BrowsedGrain() => Activations++;

    public static int Activations { get; private set; }

    public Task Call() => Task.CompletedTask;
}
