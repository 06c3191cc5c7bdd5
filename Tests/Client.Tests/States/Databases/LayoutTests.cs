using System.Text;
using Quorleans.Client.States.Databases;

namespace Quorleans.Client.Tests.States.Databases;

/// <summary>The grains of Redis keys and SQL rows. The rows have a foreign hash, as with Orleans 3's hasher.</summary>
public sealed class LayoutTests
{
    private const int ForeignHash = 1;

    [Theory]
    [InlineData(0, 0, "ann", "string", "ann")]
    [InlineData(0, 0, "ann", "integer", "0+ann")]
    [InlineData(0, 0, null, "guid", "00000000000000000000000000000000")]
    [InlineData(0, -2, null, "integer", "FFFFFFFFFFFFFFFE")]
    [InlineData(0, 0xADA, "X", "lower", "ada+X")]
    [InlineData(0, 0xADA, null, "upper6", "000ADA")]
    [InlineData(0, 0xBEE, null, "string", "Bee")]
    [InlineData(0xA, 0xB, null, "upper", "0000000A000000000B00000000000000")]
    public void Row_GetsTheKeyOfItsMap(long n0, long n1, string? extension, string keys, string expected)
    {
        SqlLayout layout = new([StateMap.Parse($"a=b=cart:{keys}")], ["Bee", "bob"]);

        Assert.Equal(GrainBench.Cart(expected), Assert.Single(layout.GrainsOf("a=b", new(n0, n1, extension), ForeignHash, [1])));
    }

    [Fact]
    public void ListedKey_OfAnotherType_DoesNotTakeTheRowFromItsOwnSpelling()
    {
        SqlLayout layout = new([StateMap.Parse("agent=agent:string"), StateMap.Parse("order=order:lower")], ["007"]);

        Assert.Equal("order/007 order/7", string.Join(' ', layout.GrainsOf("order", new(0, 7, null), ForeignHash, [1])));
    }

    [Fact]
    public void RowOfASingleton_ThatFitsTwoKindsOfKeys_IsRefused()
    {
        SqlLayout layout = new([StateMap.Parse("state=account:integer"), StateMap.Parse("state=config:guid")], []);

        Assert.Equal("account/5", string.Join(' ', layout.GrainsOf("state", new(0, 5, null), ForeignHash, [1])));
        ClientException refusal = Assert.Throws<ClientException>(() => layout.GrainsOf("state", new(0, 0, null), ForeignHash, [1]));
        Assert.Contains("an empty Guid", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1, 1, "integer", "which is no integer key")]
    [InlineData(0, 7, "string", "--keys FILE")]
    public void Row_ThatContradictsItsMap_IsRefused(long n0, long n1, string keys, string message)
    {
        SqlLayout layout = new([StateMap.Parse($"cart=cart:{keys}")], []);

        ClientException refusal = Assert.Throws<ClientException>(() => layout.GrainsOf("cart", new(n0, n1, null), ForeignHash, [1]));
        Assert.Contains(message, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Rows_OfOneName_GoToTheGrainsOfTheirClasses()
    {
        string[] maps = ["state@Shop.Cart=cart:string", "state@Shop.User=user:string", "state@=counter:string", "state@Shop.Old=skip"];
        SqlLayout layout = new([.. maps.Select(StateMap.Parse)], []);

        Assert.Equal("cart/ann", GrainsOf("state", """{"$id":"1","$type":"Shop.Cart, Shop"}"""));
        Assert.Equal("counter/ann", GrainsOf("state", "5"));
        Assert.Equal("", GrainsOf("state", """{"$id":"1","$type":"Shop.Old, Shop"}"""));
        Assert.Equal("cart/ann user/ann counter/ann", GrainsOf("state", null));
        Assert.Equal("pubsubrendezvous/ann", GrainsOf("PubSubRendezvousGrain", "{}"));
        layout.RequireMapped();
        Assert.Equal("", GrainsOf("state", """{"$type":"List`1[[A, B]], C"}"""));
        Assert.Contains(
            "--map 'state@List`1[[A, B]]=TYPE:string'", Assert.Throws<ClientException>(layout.RequireMapped).Message,
                StringComparison.Ordinal);

        string GrainsOf(string name, string? json) =>
            string.Join(' ', layout.GrainsOf(name, new(0, 0, "ann"), ForeignHash, json is null ? null : Encoding.UTF8.GetBytes(json)));
    }

    [Fact]
    public void RedisKeys_WithoutStateNames_AreNotSplitInSilence()
    {
        // UseGetRedisKeyIgnoringGrainType writes these keys for the grains "west/0", "west/1" and so on.
        byte[][] keys = [.. Enumerable.Range(0, 17).Select(static i => Encoding.UTF8.GetBytes($"cart/west/{i}"))];
        RedisLayout layout = new([]), told = new(Enumerable.Range(0, 17).Select(static i => $"{i}"));

        foreach (byte[] key in keys[..2]) layout.StatesOf(key);
        Assert.Contains("state names: \"0\", \"1\" for cart", layout.Remark, StringComparison.Ordinal);
        ClientException refusal = Assert.Throws<ClientException>(() => Array.ForEach(keys, key => layout.StatesOf(key)));
        Assert.Contains("UseGetRedisKeyIgnoringGrainType", refusal.Message, StringComparison.Ordinal);
        Assert.All(keys, key => Assert.Equal(GrainId.Create("cart", "west"), Assert.Single(told.StatesOf(key)).Grain));
        Assert.Null(told.Remark);
    }

    [Fact]
    public void RedisKey_OfASubscription_NeedsNoName_AndOneWithoutANameIsRefused()
    {
        RedisLayout layout = new([]);

        Assert.Equal(
            (GrainId.Create("pubsubrendezvous", "sms/orders/7"), "PubSubRendezvousGrain"),
            Assert.Single(layout.StatesOf("pubsubrendezvous/sms/orders/7/PubSubRendezvousGrain"u8)));
        Assert.Contains(
            "GetStorageKey", Assert.Throws<ClientException>(() => layout.StatesOf("cart/ann"u8)).Message, StringComparison.Ordinal);
    }
}
