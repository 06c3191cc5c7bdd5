using System.Dynamic;
using System.Numerics;
using System.Text.Json;
using System.Text.Json.Nodes;
using Newtonsoft.Json.Converters;
using Quorleans.Providers.Storage.Json;
using Variables = System.Collections.Generic.IDictionary<string, object?>;

namespace Quorleans.Providers.Tests.Storage.Json;

public sealed class DynamicValueTests(Serializers serializers) : IClassFixture<Serializers>
{
    private const string Expando = "\"$type\":\"System.Dynamic.ExpandoObject, System.Linq.Expressions\"";

    [Fact]
    public void Variables_KeepTheirNamesTypesAndValues_AtEachLevel()
    {
        object?[] values =
        [
            null, "", "2026-01-01T00:00:00Z", 1, 2L, (byte)3, ulong.MaxValue, 0.1f, 0.1, double.NaN, 1.50m, decimal.MaxValue, 'c', true,
            Guid.NewGuid(), TimeSpan.FromDays(1.5), DateTime.UnixEpoch, new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.FromHours(5)),
            new DateOnly(2026, 1, 2), new TimeOnly(1, 2, 3), new Uri("https://example.org/a"), new Version(1, 2), BigInteger.Pow(10, 30),
            DayOfWeek.Friday, (byte[])[1], (int[])[1], new List<object> { "ann", 1 }, new Dictionary<string, int> { ["a"] = 1 },
            new Item { Name = "tea" }, JsonElement.Parse("[1.0]"), new JsonObject(),
        ];
        foreach (object? value in values)
        {
            foreach (string name in (string[])["x", "$ref", "$type", "a \"b\":=again", ""])
            {
                Holder<ExpandoObject> state = new() { Value = With(name, value), Any = new List<object> { With(name, value) } };
                foreach (Holder<ExpandoObject> copy in CopiesOf(state))
                {
                    Assert.Equal(Show(state.Value), Show(copy.Value!));
                    Assert.Equal(Show(state.Value), Show((ExpandoObject)((List<object>)copy.Any!)[0]));
                }
            }
        }

        static string Show(ExpandoObject all) => string.Concat(
            all.Select(static one => $"{one} {one.Value?.GetType()} {Newtonsoft.Json.JsonConvert.SerializeObject(one.Value)}"));
    }

    [Fact]
    public void Expando_KeepsCycles_AndTheMembersOfAnonymousObjects()
    {
        ExpandoObject state = With("people", new[] { new { Name = "ann" } });
        state.TryAdd("count", 1);
        state.TryAdd("self", state);
        Variables copy = serializers.Copy(state);
        Assert.Same(copy, copy["self"]);
        Assert.Equal("""[{"Name":"ann"}]""", JsonSerializer.Serialize(copy["people"]));
    }

    /// <summary>Version 0.8 read an ExpandoObject as Orleans' serializer does, with the metadata as variables.</summary>
    [Fact]
    public void Expando_PassesThroughAnEarlierVersion()
    {
        ExpandoObject state = With("count", 2);
        state.TryAdd("list", new List<object> { "ann" });
        Variables theirs = serializers.OrleansJson.Deserialize<ExpandoObject>(serializers.Own.Serialize(state))!;
        Assert.Equal(2L, theirs["count"]);

        theirs["count"] = "many";
        ExpandoObject ours = serializers.Own.Deserialize<ExpandoObject>(serializers.OrleansJson.Serialize((ExpandoObject)theirs))!;
        Assert.Equal(JsonSerializer.Serialize(theirs), JsonSerializer.Serialize(serializers.Copy(ours)));
    }

    [Fact]
    public void ExpandoWithAConverter_KeepsItsNames_AndDoesNotGrow()
    {
        ExpandoObject nested = With("$schema", With("$defs", new List<object> { 1 }));
        Converted state = new() { Value = nested, Items = [With("$schema", "b")], Dynamic = With("$schema", "c") };
        for (int activation = 0; activation < 3; activation++)
        {
            Converted[] copies = CopiesOf(state);
            foreach (Converted copy in copies)
            {
                Assert.Equal("""{"$schema":{"$defs":[1]}}""", JsonSerializer.Serialize(copy.Value));
                Assert.Equal("""[{"$schema":"b"}]""", JsonSerializer.Serialize(copy.Items));
                Assert.Equal(["$id", "$type", "$schema"], ((Variables)copy.Dynamic!).Keys);
            }

            state = copies[0];
        }
    }

    [Theory]
    [InlineData("Value")]
    [InlineData("Dynamic")]
    public void ExpandoWithAConverter_LosesTheEscapesThatVersion09HasStored(string member)
    {
        string json = $$$"""
            {"{{{member}}}":{"$id":"2",{{{Expando}}},"$id":"2",{{{Expando}}},"\u0000$id":"2","\u0000\u0000$id":"own",
            "\u0000\u0000$schema":"old","\u0000$schema":"new"}}
            """;
        Converted state = serializers.Own.Deserialize<Converted>(new(json))!;
        Variables read = state.Value ?? (Variables)state.Dynamic!;
        Assert.Equal(["$id", "$type", "$schema"], read.Keys);
        Assert.Equal(("own", "new"), ((string?)read["$id"], (string?)read["$schema"]));
    }

    [Fact]
    public void StoredForms_StayReadable()
    {
        Assert.Equal(2, Read<ExpandoObject>($$"""{"$id":"2 count:Int32",{{Expando}},"count":2}""").Single().Value);
        Assert.Equal(2L, Read<ExpandoObject>($$"""{"$id":"2",{{Expando}},"count":2}""").Single().Value);
        Assert.IsType<ExpandoObject>(Read<ExpandoObject>("""{"inner":{}}""").Single().Value);
        Assert.Equal("[1.0]", Read<JsonElement>("\"[1.0]\"").GetRawText());
        Assert.Equal("[1]", $"{Read<object>("""{"$type":"System.Text.Json.JsonElement, System.Text.Json","json":"[1]"}""")}");
        Assert.Equal(default, Read<JsonElement>("""{"$type":"System.Text.Json.JsonElement, System.Text.Json","ValueKind":1}""").ValueKind);
        Assert.Empty(Read<JsonObject>("""{"$id":"2","$type":"System.Text.Json.Nodes.JsonObject, System.Text.Json"}"""));
        Assert.Empty(Read<JsonArray>("""{"$type":"System.Text.Json.Nodes.JsonArray, System.Text.Json","$values":[]}"""));

        T Read<T>(string json) => serializers.Own.Deserialize<Holder<T>>(new($$"""{"Value":{{json}}}"""))!.Value!;
    }

    [Theory]
    [InlineData("""{"$id":"1","$ref":"0","$type":"x","n":[1.10,1e400,123456789012345678901234567890.5,null]}""")]
    [InlineData("\"2026-01-01T00:00:00.000Z\"")]
    [InlineData("\"\"")]
    [InlineData("{}")]
    [InlineData("[]")]
    [InlineData("0")]
    [InlineData("null")]
    public void Json_IsReadBackExactly_InEachPlace(string json)
    {
        AssertKept(JsonElement.Parse(json));
        AssertKept<JsonElement?>(JsonElement.Parse(json));
        AssertKept(JsonNode.Parse(json));
        AssertKept(JsonNode.Parse(json) as JsonObject);
        AssertKept(new List<JsonElement?> { JsonElement.Parse(json), null });
        AssertKept(new Dictionary<string, JsonNode?> { ["a"] = JsonNode.Parse(json), ["b"] = 1.50m });
        AssertKept(JsonSerializer.Deserialize<Dictionary<string, object>>($$"""{"a":{{json}}}"""));
        Assert.Equal(default, serializers.Copy(new Holder<JsonElement>()).Value.ValueKind);

        void AssertKept<T>(T value)
        {
            Holder<T> state = new() { Value = value, Any = value };
            Assert.All(CopiesOf(state), copy => Assert.Equal(JsonSerializer.Serialize(state), JsonSerializer.Serialize(copy)));
            Assert.Equal(JsonSerializer.Serialize(value), JsonSerializer.Serialize(serializers.Copy(value)));
        }
    }

    private static ExpandoObject With(string name, object? value)
    {
        ExpandoObject variables = new();
        variables.TryAdd(name, value);
        return variables;
    }

    private T[] CopiesOf<T>(T state)
    {
        StateJsonSerializer own = (StateJsonSerializer)serializers.Own;
        return [serializers.Copy(state), own.ReadAny<T>(own.WriteAndCheck(state))!];
    }

    public sealed class Converted
    {
        [Newtonsoft.Json.JsonConverter(typeof(ExpandoObjectConverter))]
        public ExpandoObject? Value { get; set; }

        [Newtonsoft.Json.JsonProperty(ItemConverterType = typeof(ExpandoObjectConverter))]
        public List<ExpandoObject> Items { get; set; } = [];

        [Newtonsoft.Json.JsonConverter(typeof(ExpandoObjectConverter))]
        public object? Dynamic { get; set; }
    }

    public sealed class Holder<T>
    {
        public T? Value { get; set; }

        public object? Any { get; set; }

        public DayOfWeek Day { get; set; }
    }
}
