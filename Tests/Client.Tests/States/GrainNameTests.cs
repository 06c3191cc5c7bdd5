using System.Text;
using Quorleans.Client.Commands;
using Quorleans.Client.States;
using Quorleans.Hosting;
using Quorleans.Providers.Shapes;
using static Quorleans.Client.Tests.States.GrainBench;

namespace Quorleans.Client.Tests.States;

/// <summary>The names of grains, as the tools print them and people type them.</summary>
public sealed class GrainNameTests : IDisposable
{
    private static readonly string[] Pieces =
    [
        "0", "2", "4", "42", "A", "a", "0x", "-", "+", "/", " ", "\\", "t", "\t", "\0", "x41", "ü", "\u202e", "\U000E0001", "\u2003",
        "FFFFFFFFFFFFFFFF", "0f8fad5bd9cb469fa16570867728950e", "0f8fad5b-d9cb-469f-a165-70867728950e",
    ];

    private readonly GrainBench _bench = new();

    public void Dispose() => _bench.Dispose();

    [Fact, Slow]
    public async Task PrintedName_LeadsBackToItsGrain_AndNeverToAnother()
    {
        (Random random, GrainOptions options) = (new(1), new());
        System.CommandLine.ParseResult line = new System.CommandLine.Command("any") { options.KeyType }.Parse("");
        KeyKinds[] kinds = [.. Enum.GetValues<KeyKinds>(), KeyKinds.Text | KeyKinds.Integer];
        for (int i = 0; i < 20_000; i++)
        {
            GrainType type = GrainType.Create(random.GetItems<string>(["cart", "a/b", "a\\t\n"], 1)[0]);
            GrainNames names = new([(Shop, new ShapeCatalog([new(type.ToString()!, kinds[i % kinds.Length], [])], []))]);
            byte[] text = Encoding.UTF8.GetBytes(string.Concat(random.GetItems(Pieces, random.Next(4))));
            GrainId grain = new(type, random.Next(5) switch
            {
                0 => GrainIdKeyExtensions.CreateIntegerKey(random.NextInt64(long.MinValue, long.MaxValue) >> random.Next(64), text),
                1 => new IdSpan([.. text, (byte)random.Next(256)]),
                _ => new IdSpan(text),
            });
            GrainName name = options.NameOf(line, names.Of(grain));
            Assert.Equal(grain, await GrainKeys.PickAsync(name, names, one => new(one == grain), writes: false, TextWriter.Null));
            (string word, string keyType) = names.ForCommand(grain);
            Assert.Equal(grain, Assert.Single(GrainName.Parse(type, word.Split('/', 2)[1], keyType).Readings).Grain);

            bool writes = random.Next(2) == 0;
            try
            {
                Assert.Equal(grain, await GrainKeys.PickAsync(name, names, static _ => new(true), writes, TextWriter.Null));
            }
            catch (ClientException e) when (writes || names.FormOf(type) is null || name.Key.Contains('\\', StringComparison.Ordinal))
            {
                Assert.Contains("--key-type", e.Message, StringComparison.Ordinal);
            }
        }
    }

    [Theory]
    [InlineData("grains put cart/KEY 7 --force")]
    [InlineData("grains delete cart KEY --force")]
    [InlineData("reminders delete cart/KEY care")]
    [InlineData("restore BACKUP --grain cart/KEY --overwrite")]
    public async Task Change_AsksBetweenDecimalAndHexadecimal(string command)
    {
        await DeclareAsync(KeyKinds.Integer);
        foreach (string stored in (string[])["2A", "42", "1002", "7B"])
        {
            await _bench.WriteAsync(Cart(stored), "1");
            await _bench.RemindAsync(Reminder(Cart(stored)));
        }

        (await _bench.RunAsync("backup", _bench.PathOf("BACKUP"))).Succeeds();
        (await RunAsync("42")).Fails(ExitCode.Usage, "cart/42, or cart/66");
        (await RunAsync("1002")).Fails(ExitCode.Usage, "cart/1002 (not found), or cart/4098");
        foreach ((string typed, int meant) in ((string, int)[])[("42 --key-type integer", 42), ("0x42", 66), ("4098", 4098), ("7B", 123)])
            Assert.Contains($"cart/{meant} ", (await RunAsync(typed)).Succeeds().Out, StringComparison.Ordinal);

        Task<Ran> RunAsync(string key) => _bench.RunAsync([.. command.Replace("KEY", key, StringComparison.Ordinal).Split(' ')
            .Select(word => word == "BACKUP" ? _bench.PathOf(word) : word)]);
    }

    [Fact]
    public async Task Lists_HaveDecimalKeys_AndJsonHasStoredOnes()
    {
        await _bench.WriteAsync(Cart("42"), "66");
        await _bench.RemindAsync(Reminder(Cart("42")));
        Assert.Contains("that is 66", (await _bench.RunAsync("grains", "get", "cart/42")).Succeeds().Error, StringComparison.Ordinal);
        await DeclareAsync(KeyKinds.Integer);

        Assert.StartsWith("66\t", (await _bench.RunAsync("grains", "list", "cart")).Out, StringComparison.Ordinal);
        Assert.StartsWith("42\t", (await _bench.RunAsync("grains", "list", "cart", "--key-type", "text")).Out, StringComparison.Ordinal);
        Assert.Equal("42", (await _bench.RunAsync("grains", "list", "cart", "--json")).Json[0].GetProperty("key").GetString());
        Assert.Contains("\tcart/66\t", (await _bench.RunAsync("reminders", "list", "cart/66")).Out, StringComparison.Ordinal);

        await DeclareAsync(KeyKinds.Text);
        (await _bench.RunAsync("grains", "get", "cart", "66")).Fails(ExitCode.NotMet, "cart/66 has no stored state");
    }

    private async Task DeclareAsync(KeyKinds keys)
    {
        GrainShape cart = new("cart", keys, []);
        await _bench.Store.Clerk.PutAsync(ShapeCatalog.KeyOf(Shop, cart), ShapeCatalog.Encode(cart));
    }
}
