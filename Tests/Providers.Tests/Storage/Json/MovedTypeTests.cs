using System.Text.RegularExpressions;
using Newtonsoft.Json;
using Quorleans.Providers.States;

namespace Quorleans.Providers.Tests.Storage.Json;

#pragma warning disable CA1034, ORLEANS0010

/// <summary>Records of an earlier build of the application, in which this file's classes had other names.</summary>
public sealed partial class MovedTypeTests(Serializers serializers) : IClassFixture<Serializers>
{
    private const string Here = "Quorleans.Providers.Tests.Storage.Json.MovedTypeTests+", Assembly = "Quorleans.Providers.Tests";

    public enum Writer
    {
        Current,

        /// <summary>The provider's serializer as it was released, without aliases.</summary>
        Released,

        Orleans,
    }

    public static MatrixTheoryData<Writer, string, string> Moves =>
        new(Enum.GetValues<Writer>(), [Here, "Shop.", "Shop.Former"], [Assembly, "Shop.Gone"]);

    [Theory]
    [MemberData(nameof(Moves))]
    public void State_WithMovedOrRenamedClasses_IsRead(Writer writer, string prefix, string assembly)
    {
        Line tea = new() { Product = "tea" };
        Trolley state = new()
        {
            First = tea, Lines = [tea], Wrapped = new() { Value = [new() { Product = "jam" }] },
            ByName = new() { ["a"] = [new() { Product = "oil" }] }, Nested = new() { Lines = [] },
        };
        Trolley read = Read<Trolley>(Write(state, writer, prefix, assembly));
        Assert.Same(read.First, Assert.Single(read.Lines!));
        Assert.Equal(("tea", "jam", "oil"), (read.First!.Product, read.Wrapped!.Value![0].Product, read.ByName!["a"][0].Product));
        Assert.Empty(read.Nested!.Lines!);
        Assert.Equal("tea", Read<List<Line>>(Write<List<Line>>([tea], writer, prefix, assembly))[0].Product);
        Assert.Empty(Read<Line[]>(Write<Line[]>([], writer, prefix, assembly)));
    }

    [Theory]
    [InlineData(Writer.Current, "Shop.Former")]
    [InlineData(Writer.Released, "Shop.")]
    [InlineData(Writer.Orleans, "Shop.")]
    public void DerivedClasses_ThatHaveMoved_AreRead(Writer writer, string prefix)
    {
        Dictionary<string, object> state =
            new() { ["all"] = new List<Payment> { new Card { Number = 7 }, new Cash() }, ["one"] = new Card() };
        Dictionary<string, object> read = Read<Dictionary<string, object>>(Write(state, writer, prefix, "Shop.Gone"));
        Assert.Equal([new Card { Number = 7 }, new Cash()], Assert.IsType<List<Payment>>(read["all"]));
        Assert.IsType<Card>(read["one"]);
    }

    [Fact]
    public void Keys_ThatHaveMoved_AreRead()
    {
        Dictionary<Card, Color[]> state = new() { [new Card { Number = 7 }] = [Color.Red] };
        Assert.Equal(state, Read<Dictionary<Card, Color[]>>(Write(state, Writer.Released, "Shop.", "Shop.Gone")));
    }

    [Fact]
    public void DerivedClass_ThatWasRenamed_IsFoundByItsFormerNameAsAnAlias() =>
        Assert.IsType<Voucher>(Read<Payment>("""{"$id":"0","$type":"Shop.Coupon, Shop.Gone"}"""));

    [Fact]
    public void Alias_CountsMoreThanAName_ThatAnotherClassHasTaken() => Assert.IsType<Card>(
        Read<Payment>(serializers.Own.Serialize(new Card()).ToString().Replace("+Card", "+Cash", StringComparison.Ordinal)));

    [Fact]
    public void Build_FromBeforeTheMove_FindsItsClassByTheAlias() => Assert.IsType<Unaliased>(
        Read<object>($$$"""{"$id":"0","$type":"Shop.Later, Shop.Gone","#aliases":{"Shop.Later":"{{{Here}}}Unaliased"}}"""));

    [Theory]
    [InlineData("Shop.Unaliased", """{"$id":"0","$type":"Shop.Unaliased, Shop.Gone"}""")]
    [InlineData("Shop.Cheque", """{"$id":"1","$type":"Shop.Cheque, Shop.Gone"}""")]
    [InlineData("Shop.Card", """{"$id":"0","$type":"Shop.Card, Shop.Gone","Greeting":"another kind of card"}""")]
    [InlineData("Shop.Card", """{"$id":"0","$type":"Shop.Card, Shop.Gone","#aliases":{"Shop.Card":"greeting-card"}}""")]
    public void Class_ThatCannotBeIdentified_IsNamedWithTheWayOut(string name, string json) => Assert.Contains(
        $"[Alias(\"{name}\")]", Assert.Throws<JsonSerializationException>(() => Read<Payment>(json)).Message, StringComparison.Ordinal);

    [Fact]
    public void Aliases_DisturbNoOtherReader()
    {
        List<Payment> state = [new Card { Number = 7 }];
        BinaryData json = serializers.Own.Serialize(state);
        Assert.Contains($"\"#aliases\":{{\"{Here}Payment\":\"test.payment\",\"{Here}Card\":\"test.card\"}}", json.ToString());
        Assert.Equal(state, serializers.OrleansJson.Deserialize<List<Payment>>(json));
        Assert.Equal($$"""[{"$type":"{{Here}}Card","Number":7}]""", new BinaryData(PlainState.Of(json.ToMemory())).ToString());
    }

    [GeneratedRegex(""","#aliases":\{[^}]*\}""")]
    private static partial Regex Aliases();

    private string Write<T>(T state, Writer writer, string prefix, string assembly)
    {
        string json = (writer == Writer.Orleans ? serializers.OrleansJson : serializers.Own).Serialize(state).ToString();
        if (writer == Writer.Released) json = Aliases().Replace(json, "");
        return json.Replace(Here, prefix, StringComparison.Ordinal).Replace(", " + Assembly, ", " + assembly, StringComparison.Ordinal);
    }

    private T Read<T>(string json) => serializers.Own.Deserialize<T>(new BinaryData(json))!;

    public enum Color
    {
        Red,
    }

    [GenerateSerializer, Alias("test.trolley")]
    public sealed class Trolley
    {
        [Id(0)] public Line? First { get; set; }
        [Id(1)] public IReadOnlyList<Line>? Lines { get; set; }
        [Id(2)] public Wrapper<Line[]>? Wrapped { get; set; }
        [Id(3)] public Dictionary<string, List<Line>>? ByName { get; set; }
        [Id(4)] public Trolley? Nested { get; set; }
    }

    [GenerateSerializer, Alias("test.line")]
    public class Line
    {
        [Id(0)] public string? Product { get; set; }
    }

    [GenerateSerializer, Alias("test.wrapper`1")]
    public sealed class Wrapper<T>
    {
        [Id(0)] public T? Value { get; set; }
    }

    [GenerateSerializer, Alias("test.payment")]
    public record Payment;

    [GenerateSerializer, Alias("test.card")]
    public sealed record Card : Payment
    {
        [Id(0)] public int Number { get; set; }
    }

    [GenerateSerializer, Alias("test.cash")]
    public sealed record Cash : Payment;

    [GenerateSerializer, Alias("test.voucher"), Alias("Shop.Coupon")]
    public sealed record Voucher : Payment;

    [GenerateSerializer]
    public sealed record Unaliased : Payment;
}
