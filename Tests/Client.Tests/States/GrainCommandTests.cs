using System.Text;
using Quorleans.Providers;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;
using static Quorleans.Client.Tests.States.GrainBench;

namespace Quorleans.Client.Tests.States;

/// <summary>The commands that list, read and change single states.</summary>
public sealed class GrainCommandTests : IDisposable
{
    private static readonly string LongKey = new('k', 3000);
    private readonly GrainBench _bench = new();

    public void Dispose() => _bench.Dispose();

    [Fact]
    public async Task Types_CountGrainsStatesAndBytes_InEachScope()
    {
        await _bench.WriteAsync(Cart("ann"), "{}");
        await _bench.WriteAsync(Cart("ann"), "[1]", "wishes");
        await _bench.WriteAsync(Cart("bob"), null);
        await _bench.WriteAsync(Cart(LongKey), "{}");
        await _bench.WriteBytesAsync(Cart("large"), new byte[2_500_000]);
        await _bench.WriteAsync(GrainId.Create("cart2", "ann"), "7");
        await _bench.WriteAsync(Cart("ann"), "{}", scope: new StateScope("a/b {c}", "ü/"));

        Ran types = (await _bench.RunAsync("grains", "types", "--json")).Succeeds();

        Assert.Equal(
            ["a/b {c}|ü/|cart|1|1|0|2", "shop||cart|3|4|1|2500007", "shop||cart2|1|1|0|1"],
            types.Json.Select(static line => string.Join('|', line.EnumerateObject().Select(static member => member.Value))));
        Assert.Single((await _bench.RunAsync("grains", "types", "--key-prefix", "ü/", "--json")).Json);
        Assert.Contains("2.5 MB", (await _bench.RunAsync("grains", "types")).Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task List_HasEachStateOnce_OverItsPages()
    {
        string[] keys = ["a", "a/b", "a}", "b", LongKey, LongKey + "2", "large", "parts", "z"];
        foreach (string key in keys) await _bench.WriteBytesAsync(Cart(key), new byte[key == "large" ? 2_500_000 : 1], "parts");
        await _bench.WriteAsync(Cart("cleared"), null);
        await _bench.WriteAsync(GrainId.Create("order", LongKey), "{}");
        await _bench.WriteAsync(GrainId.Create("cart-2", "a"), "{}");

        List<string> listed = [];
        for (string[] next = []; ;)
        {
            Ran page = (await _bench.RunAsync(["grains", "list", "cart", "--limit", "2", .. next])).Succeeds();
            listed.AddRange(page.Lines.Select(static line => line.Split('\t')[0]));
            if (page.Error.Length == 0) break;
            next = ["--continue", page.Error.Split("--continue ")[1].Trim()];
        }

        Assert.Equal(keys.Order(StringComparer.Ordinal), listed.Order(StringComparer.Ordinal));
        Ran cleared = await _bench.RunAsync("grains", "list", "cart", "--cleared", "--state", "cart");
        Assert.StartsWith("cleared\tcart\tcleared\t", Assert.Single(cleared.Lines), StringComparison.Ordinal);
        (await _bench.RunAsync("grains", "list", "cart", "--continue", "abcd")).Fails(ExitCode.Usage, "no token of this list");
    }

    [Fact]
    public async Task DeletionThatAnIndexHasNotSeen_IsNeitherCountedNorExported()
    {
        await _bench.WriteAsync(Cart("ann"), "1");
        StateKey key = Shop.StateOf(Cart("bob"), "cart");
        await _bench.Store.Clerk.PutAsync(key.Record, StateRecord.Encode(key, StateFlags.Deleted | StateFlags.Indexed, WriteId.Next(), []));

        Assert.Equal(0, Assert.Single((await _bench.RunAsync("grains", "types", "--json")).Json).GetProperty("cleared").GetInt32());
        Assert.DoesNotContain("bob", (await _bench.RunAsync("grains", "export")).Succeeds().Out, StringComparison.Ordinal);
        Assert.Single((await _bench.RunAsync("grains", "list", "cart", "--cleared")).Lines);
    }

    [Fact]
    public async Task Get_FindsEveryKindOfKey()
    {
        Guid guid = Guid.Parse("0f8fad5b-d9cb-469f-a165-70867728950e");
        (IdSpan Stored, string[] Typed)[] keys =
        [
            (GrainIdKeyExtensions.CreateGuidKey(guid), [guid.ToString().ToUpperInvariant()]),
            (GrainIdKeyExtensions.CreateGuidKey(guid, "eu+1"), [$"{guid}+eu+1"]),
            (GrainIdKeyExtensions.CreateIntegerKey(42), ["42"]),
            (GrainIdKeyExtensions.CreateIntegerKey(0), ["0"]),
            (GrainIdKeyExtensions.CreateIntegerKey(-2, "x"), ["-2+x", "--key-type", "integer"]),
            (IdSpan.Create("a/{b} %41#ü\n"), ["a/{b} %41#ü\n"]),
            (IdSpan.Create(LongKey), [LongKey]),
            (new IdSpan([0xFF, 0]), ["/wA=", "--key-type", "base64"]),
        ];
        for (int i = 0; i < keys.Length; i++) await _bench.WriteAsync(new GrainId(GrainType.Create("cart"), keys[i].Stored), $"{i}");

        for (int i = 0; i < keys.Length; i++)
            Assert.Equal($"{i}\n", (await _bench.RunAsync(["grains", "get", "cart", .. keys[i].Typed])).Succeeds().Out);
    }

    [Fact]
    public async Task DecimalKey_IsNotGuessed_WhenItCouldBeAnotherGrain()
    {
        await _bench.WriteAsync(Cart("2A"), "42");
        (await _bench.RunAsync("grains", "delete", "cart", "42", "--force")).Fails(ExitCode.Usage, "--key-type integer");
        await _bench.WriteAsync(Cart("42"), "66");

        (await _bench.RunAsync("grains", "get", "cart", "42")).Fails(ExitCode.Usage, "cart/2A");
        Assert.Equal("66\n", (await _bench.RunAsync("grains", "get", "cart", "42", "--key-type", "text")).Out);
        Assert.Equal("42\n", (await _bench.RunAsync("grains", "get", "cart", "42", "--key-type", "integer")).Out);
        Ran list = await _bench.RunAsync("grains", "list", "cart", "--key-type", "integer");
        Assert.Equal(["42", "66"], list.Lines.Select(static line => line.Split('\t')[0]));
    }

    [Fact]
    public async Task GetAndPut_KeepEveryByte_OfAnUneditedState()
    {
        const string json = """{"$id":"0","A":[],"B":{},"C":[1.10,12345678901234567890,"a \" {,} \\","\u00e4ü"],"D":{"$ref":"0"}}""";
        string etag = await _bench.WriteAsync(Cart("ann"), json);

        Ran got = (await _bench.RunAsync("grains", "get", "cart", "ann")).Succeeds();
        (await _bench.PipeAsync(got.Out, "grains", "put", "cart", "ann", "-", "--etag", etag)).Succeeds();

        Assert.StartsWith("{\n  \"$id\": \"0\",\n  \"A\": [],\n  \"B\": {},\n  \"C\": [\n    1.10,\n", got.Out, StringComparison.Ordinal);
        Assert.Equal($"state \"cart\" of cart/ann, ETag {etag}", got.Error.Trim());
        Assert.Equal(json, await _bench.ReadAsync(Cart("ann")));
    }

    [Fact]
    public async Task PutAndDelete_ChangeNothing_WithoutTheCurrentETagOrTheRole()
    {
        string old = await _bench.WriteAsync(Cart("ann"), "[1]"), current = await _bench.WriteAsync(Cart("ann"), "[2]");

        foreach (string[] command in (string[][])[["grains", "put", "cart", "ann", "[3]"], ["grains", "delete", "cart", "ann"]])
        {
            (await _bench.RunAsync(command)).Fails(ExitCode.Usage, "add --etag");
            (await _bench.RunAsync([.. command, "--etag", old])).Fails(ExitCode.NotMet, $"its ETag is {current}");
            _bench.Cluster.IsOperator = false;
            (await _bench.RunAsync([.. command, "--etag", current])).Fails(ExitCode.Error, "role operate");
            _bench.Cluster.IsOperator = true;
        }

        Assert.Equal("[2]", await _bench.ReadAsync(Cart("ann")));
        (await _bench.RunAsync("grains", "delete", "cart", "ann", "--etag", current)).Succeeds();
        (await _bench.RunAsync("grains", "get", "cart", "ann")).Fails(ExitCode.NotMet, "is cleared");
        (await _bench.RunAsync("grains", "put", "cart", "bob", "[4]")).Succeeds();
        (await _bench.RunAsync("grains", "delete", "cart", "ann", "--purge")).Succeeds();
        Assert.StartsWith(
            "bob\t", Assert.Single((await _bench.RunAsync("grains", "list", "cart", "--cleared")).Lines), StringComparison.Ordinal);
    }

    [Theory, Slow]
    [InlineData("{\"a\":1,}", "no valid JSON in line 1")]
    [InlineData("{\"a\":1} {}", "no valid JSON")]
    [InlineData("{\"a\":1,\"a\":2}", "no valid JSON")]
    [InlineData(" \n", "is empty")]
    [InlineData("null", "grains delete")]
    [InlineData("{\"$id\":\"0\",\"L\":[{\"Coffee\":3,\"$id\":\"1\"}]}", "move them to its beginning")]
    [InlineData("[1]", "the stored state is an object and the new one a list")]
    [InlineData("{\"a\":{\"$ref\":\"3\"}}", "no object with that")]
    [InlineData("{\"service\":\"shop\",\"type\":\"cart\",\"key\":\"ann\",\"etag\":\"1\",\"state\":{}}", "give only its member")]
    public async Task Put_RefusesBadJson(string json, string message)
    {
        await _bench.WriteAsync(Cart("ann"), "{}");
        (await _bench.PipeAsync(json, "grains", "put", "cart", "ann", "-", "--force")).Fails(ExitCode.Usage, message);
        Assert.Equal("{}", await _bench.ReadAsync(Cart("ann")));
    }

    [Fact]
    public async Task Put_ReadsFilesOfWindows_AndRefusesOtherEncodings()
    {
        await _bench.WriteAsync(Cart("ann"), "{}");
        string[] put = ["grains", "put", "cart", "ann", "cart", "--file", _bench.PathOf("in"), "--force"];
        foreach (Encoding encoding in (Encoding[])[Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode, Encoding.UTF32])
        {
            await File.WriteAllTextAsync(_bench.PathOf("in"), $"{{\r\n\t\"é\": {encoding.CodePage}\r\n}}\r\n", encoding);
            (await _bench.RunAsync(put)).Succeeds();
            Assert.Equal($"{{\"é\":{encoding.CodePage}}}", await _bench.ReadAsync(Cart("ann")));
        }

        await File.WriteAllTextAsync(_bench.PathOf("in"), "{\"é\":1}", Encoding.Latin1);
        (await _bench.RunAsync(put)).Fails(ExitCode.Usage, "is not UTF-8");
    }

    [Fact]
    public async Task LargeBinaryState_IsSavedAndReplacedAsBytes_ButNotByJson()
    {
        byte[] large = new byte[2_500_000];
        new Random(1).NextBytes(large);
        await _bench.WriteBytesAsync(Cart("ann"), [0xFF, 1]);
        await File.WriteAllBytesAsync(_bench.PathOf("in"), large);

        Assert.Contains("\"$base64\": \"/wE=\"", (await _bench.RunAsync("grains", "get", "cart", "ann")).Out, StringComparison.Ordinal);
        (await _bench.RunAsync("grains", "put", "cart", "ann", "{}", "--force")).Fails(ExitCode.Usage, "the stored state is not JSON");
        (await _bench.RunAsync("grains", "put", "cart", "ann", "--file", _bench.PathOf("in"), "--binary", "--force")).Succeeds();

        Assert.Equal(large, (await _bench.RunAsync("grains", "get", "cart", "ann", "--output", "-")).Bytes);
    }

    [Fact]
    public async Task LargeState_WithoutOneOfItsParts_IsAnErrorAndNotEmpty()
    {
        await _bench.WriteBytesAsync(Cart("ann"), new byte[2_500_000]);
        StateEntry entry = await _bench.Store.Catalog.ListAsync(Shop, Cart("ann"), default).SingleAsync();
        await _bench.Store.Clerk.DeleteAsync(entry.Key.Part(entry.Record.Write, 1));

        await Assert.ThrowsAsync<QuorleansStorageException>(() => _bench.ReadBytesAsync(Cart("ann")));
        (await _bench.RunAsync("grains", "export")).Fails(ExitCode.Error, "its parts have");
    }

    [Fact]
    public async Task UnknownOrAmbiguousNames_AreRefusedWithTheChoices()
    {
        await _bench.WriteAsync(Cart("ann"), "1");
        await _bench.WriteAsync(Cart("ann"), "2", "wishes");

        (await _bench.RunAsync("grains", "list", "ICartGrain")).Fails(ExitCode.NotMet, "did you mean cart?");
        (await _bench.RunAsync("grains", "put", "crat", "ann", "cart", "{}")).Fails(ExitCode.NotMet, "did you mean cart?");
        (await _bench.RunAsync("grains", "get", "cart", "bob")).Fails(ExitCode.NotMet, "cart/bob has no stored state");
        (await _bench.RunAsync("grains", "get", "cart", "ann", "wish")).Fails(ExitCode.NotMet, "it has \"cart\", \"wishes\"");
        (await _bench.RunAsync("grains", "delete", "cart", "ann", "--force")).Fails(ExitCode.Usage, "several states");
        Assert.Equal("1\n2\n", (await _bench.RunAsync("grains", "get", "cart", "ann")).Out);

        await _bench.WriteAsync(Cart("ann"), "3", scope: Shop with { KeyPrefix = "old" });
        (await _bench.RunAsync("grains", "get", "cart", "ann")).Fails(ExitCode.Usage, "--service \"shop\" --key-prefix \"old\"");
        Assert.Equal("3\n", (await _bench.RunAsync("grains", "get", "cart", "ann", "--key-prefix", "old")).Out);
        Assert.Equal("1\n", (await _bench.RunAsync("grains", "get", "cart", "ann", "cart", "--key-prefix", "")).Out);
    }

    [Fact]
    public async Task TextOfStatesAndNames_IsNotInterpretedByATerminal()
    {
        const string odd = "x\u001b[2J\u009b\u202e[red]";
        StateScope scope = new(odd, odd);
        GrainId grain = GrainId.Create(odd, odd);
        await _bench.WriteAsync(grain, "{\"a\":\"\u009b2J\u202e\u007f\"}", odd, scope);
        await _bench.RemindAsync(Reminder(grain, odd), scope);
        string[][] commands =
        [
            ["grains", "types"], ["grains", "list", odd], ["grains", "get", odd, odd], ["grains", "get", odd, odd, "--output", "-"],
            ["grains", "export"], ["reminders", "list"], ["grains", "list", "other"], ["grains", "get", odd, odd, "other"],
        ];

        foreach (string[] command in commands.Concat(commands.Select(static command => (string[])[.. command, "--json"])))
        {
            Ran ran = await Ran.OfAsync(_bench.Cluster, command, isTerminal: true);
            Assert.Contains("2J", ran.Out + ran.Error, StringComparison.Ordinal);
            Assert.All(["\u001b[2J", "\u009b", "\u202e", "\u007f"], bad => Assert.DoesNotContain(
                bad, ran.Out + ran.Error, StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task Reminders_AreListed_ByTypeAndGrain()
    {
        await _bench.RemindAsync(Reminder(Cart("ann")));
        await _bench.RemindAsync(Reminder(Cart(LongKey)));
        await _bench.RemindAsync(Reminder(GrainId.Create("order", "2A")), Shop with { KeyPrefix = "p" });

        Assert.Equal(3, (await _bench.RunAsync("reminders", "list", "--json")).Json.Length);
        Assert.Equal(2, (await _bench.RunAsync("reminders", "list", "cart")).Lines.Length);
        Ran one = await _bench.RunAsync("reminders", "list", "order", "42");
        Assert.Equal("shop (p)\torder/2A\tcare\t00:01:00.0000001\t2999-01-02T03:04:05Z\n", one.Out);
        Assert.Contains("more reminders", (await _bench.RunAsync("reminders", "list", "--limit", "2")).Error, StringComparison.Ordinal);
        (await _bench.RunAsync("reminders", "list", "cart", "bob")).Fails(ExitCode.NotMet, "cart/bob has no reminders");
    }

    [Fact]
    public async Task Reminder_IsDeleted_OnlyIfItIsNamedExactly()
    {
        await _bench.RemindAsync(Reminder(Cart("ann")));
        await _bench.RemindAsync(Reminder(Cart("ann")), Shop with { KeyPrefix = "p" });
        await _bench.RemindAsync(Reminder(Cart("ann"), "other"));
        await _bench.RemindAsync(Reminder(GrainId.Create("order", "2A")));

        (await _bench.RunAsync("reminders", "delete", "cart", "ann", "car")).Fails(ExitCode.NotMet, "cart/ann has no reminder");
        (await _bench.RunAsync("reminders", "delete", "cart", "ann", "care")).Fails(ExitCode.Usage, "several services or prefixes");
        (await _bench.RunAsync("reminders", "delete", "order", "42", "care")).Fails(ExitCode.Usage, "--key-type");
        Assert.Equal(4, (await _bench.RemindersAsync()).Count);
        (await _bench.RunAsync("reminders", "delete", "cart", "ann", "care", "--key-prefix", "p")).Succeeds();
        (await _bench.RunAsync("reminders", "delete", "cart", "ann", "care")).Succeeds();
        (await _bench.RunAsync("reminders", "delete", "order", "42", "care", "--key-type", "integer")).Succeeds();
        Assert.Equal("other", Assert.Single(await _bench.RemindersAsync()).ReminderName);
    }

    [Theory]
    [InlineData("ann")]
    [InlineData(null)]
    public async Task Restore_BringsOneGrainBack_AndLeavesTheOthers(string? shortKey)
    {
        (string key, string backup) = (shortKey ?? LongKey, _bench.PathOf("backup"));
        byte[] large = new byte[2_500_000];
        new Random(2).NextBytes(large);
        await _bench.WriteAsync(Cart(key), "1");
        await _bench.WriteBytesAsync(Cart(key), large, "picture", Shop with { KeyPrefix = "files" });
        await _bench.WriteAsync(Cart(key + "2"), "1");
        await _bench.RemindAsync(Reminder(Cart(key)));
        (await _bench.RunAsync("backup", backup)).Succeeds();
        await _bench.WriteBytesAsync(Cart(key), null, "picture", Shop with { KeyPrefix = "files" });
        await _bench.WriteAsync(Cart(key), "2");
        await _bench.WriteAsync(Cart(key + "2"), "2");
        await _bench.Store.Clerk.DeleteAsync(Shop.Reminders().Of(Cart(key), "care"));
        await File.WriteAllBytesAsync(_bench.PathOf("cut"), (await File.ReadAllBytesAsync(backup))[..^1]);

        (await _bench.RunAsync("restore", _bench.PathOf("cut"), "--grain", $"cart/{key}", "--overwrite")).Fails(ExitCode.Error, "cut off");
        (await _bench.RunAsync("restore", backup, "--grain", "cart/bob")).Fails(ExitCode.NotMet, "no state and no reminder of cart/bob");
        (await _bench.RunAsync("restore", backup, "--grain", $"cart/{key}")).Fails(ExitCode.Usage, "--overwrite replaces it");
        Assert.Null(await _bench.ReadBytesAsync(Cart(key), "picture", Shop with { KeyPrefix = "files" }));
        (await _bench.RunAsync("restore", backup, "--grain", $"cart/{key}", "--overwrite")).Succeeds();

        Assert.Equal(("1", "2"), (await _bench.ReadAsync(Cart(key)), await _bench.ReadAsync(Cart(key + "2"))));
        Assert.Equal(large, await _bench.ReadBytesAsync(Cart(key), "picture", Shop with { KeyPrefix = "files" }));
        Assert.Single(await _bench.RemindersAsync());
    }

    [Theory]
    [InlineData("grains put cart ann 1", "--force", "1")]
    [InlineData("grains delete cart ann", "--force", null)]
    [InlineData("grains delete cart ann --purge", "--force", null)]
    [InlineData("restore BACKUP --grain cart/ann", "--overwrite", "1")]
    [InlineData("grains import EXPORT", "--overwrite", null)]
    public async Task State_WithAMissingPart_IsReplaced_OnlyByForce(string command, string force, string? expected)
    {
        await _bench.WriteAsync(Cart("ann"), "1");
        (await _bench.RunAsync("backup", _bench.PathOf("BACKUP"))).Succeeds();
        await _bench.WriteAsync(Cart("ann"), null);
        (await _bench.RunAsync("grains", "export", _bench.PathOf("EXPORT"))).Succeeds();
        await _bench.WriteBytesAsync(Cart("ann"), new byte[2_500_000]);
        StateKey key = Shop.StateOf(Cart("ann"), "cart");
        StateRecord record = StateRecord.Decode(key, (await _bench.Store.Clerk.GetAsync(key.Record)).Value);
        await _bench.Store.Clerk.DeleteAsync(key.Part(record.Write, 1));
        string[] args = [.. command.Split(' ').Select(word => word is "BACKUP" or "EXPORT" ? _bench.PathOf(word) : word)];

        Assert.Contains(force, (await _bench.RunAsync(args)).Error, StringComparison.Ordinal);
        await Assert.ThrowsAsync<QuorleansStorageException>(() => _bench.ReadAsync(Cart("ann")));
        (await _bench.RunAsync([.. args, force])).Succeeds();

        Assert.Equal(expected, await _bench.ReadAsync(Cart("ann")));
        Assert.False(await _bench.Store.States.Parts.ExistAsync(key, default));
    }

    [Theory]
    [InlineData(
        """{"$id":"0","$type":"Shop.Cart, Shop","L":{"$id":"1","$type":"System.List`1[[A, B]], C","$values":[1]},"M":{"$ref":"1"}}""",
        """{"$type":"Shop.Cart","L":[1],"M":[1]}""")]
    [InlineData("""{"$id":"0","Self":{"$ref":"0"},"N":{"$type":"System.Int32, S","$value":5}}""", """{"Self":{"$ref":"0"},"N":5}""")]
    [InlineData("""{"$id":"0","$type":"System.Dictionary","$id":"mine","$values":1}""", """{"$id":"mine","$values":1}""")]
    [InlineData(
        """{"a":{"$id":"2","n":1},"b":{"$id":"2=again3","n":1},"c":{"$ref":"2=again3"}}""", """{"a":{"n":1},"b":{"n":1},"c":{"n":1}}""")]
    [InlineData("{ \"a\" : [ ] }", "{\"a\":[]}")]
    public void PlainState_HasNoIdsAndWrappers(string stored, string plain) =>
        Assert.Equal(plain, Encoding.UTF8.GetString(PlainState.Of(Encoding.UTF8.GetBytes(stored))));

    [Fact, Slow]
    public void PlainState_StaysSmall_WhenReferencesDoubleAtEachLevel()
    {
        IEnumerable<string> levels = Enumerable.Range(1, 60)
            .Select(static i => $$$"""{"$id":"{{{i}}}","a":{"$ref":"{{{i - 1}}}"},"b":{"$ref":"{{{i - 1}}}"}}""");
        byte[] plain = PlainState.Of(Encoding.UTF8.GetBytes($"[{{\"$id\":\"0\"}},{string.Join(',', levels)}]"));
        Assert.InRange(plain.Length, 1, 2 << 20);
        Assert.True(StateText.IsJson(plain));
    }
}
