using Newtonsoft.Json;

namespace Quorleans.Providers.Tests.Storage.Json;

public sealed class DeclaredTypeTests(Serializers serializers) : IClassFixture<Serializers>
{
    [Fact]
    public void StateWithoutGenerateSerializer_IsStored_WithItsDeclaredTypes()
    {
        Basket basket = new() { Lines = { ["tea"] = [new Line(2)] } };
        Assert.Equal(new Line(2), Assert.Single(serializers.Copy(basket).Lines["tea"]));
        Assert.Single(serializers.Own.Deserialize<Basket>(serializers.OrleansJson.Serialize(basket))!.Lines);
    }

    [Fact]
    public void TypeThatOnlyTheRecordNames_IsRefused_AlsoIfAnotherStateDeclaresIt()
    {
        Assert.Equal(7, serializers.Copy(new Unmarked { Number = 7 }).Number);
        Basket basket = new() { Any = new Unmarked() };
        Assert.ThrowsAny<JsonSerializationException>(() => serializers.Own.Serialize(basket));
        BinaryData record = serializers.OrleansJson.Serialize(basket);
        Assert.ThrowsAny<JsonSerializationException>(() => serializers.Own.Deserialize<Basket>(record));
    }

    public sealed record Line(int Count);

    public sealed class Basket
    {
        public Dictionary<string, Line[]> Lines { get; set; } = [];

        public object? Any { get; set; }

        [JsonIgnore] public Unmarked? Unstored { get; set; }
    }
}
