using System.ComponentModel;
using System.Globalization;
using System.Runtime.Serialization;
using Google.Protobuf.Reflection;
using Google.Protobuf.WellKnownTypes;
using Newtonsoft.Json;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers.Tests.Storage.Json;

// The shapes that applications' states have, including those that a style guide would reject.
#pragma warning disable CA1032, CA1034, CA1051, CA1822, IDE0032, IDE0044, ORLEANS0004, ORLEANS0010

/// <summary>A member that Orleans' serializer for calls keeps is stored, or its state is refused.</summary>
public sealed class KeptMemberTests(OpenSerializers serializers) : IClassFixture<OpenSerializers>
{
    private static readonly Dictionary<string, object> Stored = new()
    {
        ["beside Specified"] = new Offer { Price = 25 },
        ["default beside Specified"] = new Offer { Price = 0, PriceSpecified = true, Tags = null },
        ["ShouldSerialize"] = new Offer { Note = "sale", Tags = ["a"] }.WithSecret(3),
        ["DataContract"] = new Contract { Shown = 1, Internal = 300 }.WithSecret(3),
        ["override in a DataContract"] = new SubContract { Internal = 300 },
        ["parameter in a DataContract"] = new ContractRecord(1, "ann"),
        ["generated ids in a DataContract"] = new GeneratedIds { Internal = 300 },
        ["IgnoreDataMember"] = new Ignoring { Internal = 300 }.WithSecret(3),
        ["OptIn"] = new OptingIn { Internal = 300 },
        ["Fields"] = new ByFields { Number = 3 },
        ["shadowed"] = Shadowing.Of(1, "two"),
        ["callback"] = new Caching { Number = 3 },
        ["surrogate"] = Foreign.Of(new string('a', 3), secret: 0),
    };

    private static readonly Dictionary<string, (object State, string Part)> Refused = new()
    {
        ["converter of a type"] = (new Box<Converted> { Value = new() { Kept = 1, Lost = 2 } }, "member Lost is lost"),
        ["converter of a member"] = (new Converting { Pair = new() { Kept = 1, Lost = 2 } }, "Pair.Lost"),
        ["TypeConverter"] = (new Box<Textual> { Value = new() { Kept = 1, Lost = 2 } }, "member Lost is lost"),
        ["ISerializable"] = (new Legacy { Kept = 1, Lost = 2 }, "member Lost is lost"),
        ["below a callback"] = (new Caching { Pair = new() { Lost = 2 } }, "member Lost is lost"),
        ["surrogate"] = (Foreign.Of("a", secret: 2), "member _secret is lost"),
    };

    public static TheoryData<string> StoredNames => [.. Stored.Keys];

    public static TheoryData<string> RefusedNames => [.. Refused.Keys];

    [Theory]
    [MemberData(nameof(StoredNames))]
    public void Member_ThatOrleansKeeps_ComesBack(string name)
    {
        object state = Stored[name];
        Assert.Equal(state.ToString(), CopyOfOrleans(state).ToString());
        Assert.Equal(state.ToString(), serializers.Copy(state).ToString());
        Assert.IsType(state.GetType(), serializers.OrleansJson.Deserialize<object>(serializers.Own.Serialize(state)));
    }

    [Theory]
    [MemberData(nameof(RefusedNames))]
    public void Member_ThatOnlyOrleansKeeps_IsRefused(string name)
    {
        (object state, string part) = Refused[name];
        Assert.Equal(serializers.Binary.SerializeToArray(state), serializers.Binary.SerializeToArray(CopyOfOrleans(state)));
        string message = Assert.Throws<StateRefusedException>(() => serializers.Own.Serialize(state)).Message;
        Assert.True(message.Contains(part, StringComparison.Ordinal), message);
    }

    [Fact]
    public void Member_ThatIsExcluded_IsNeitherStoredNorRefused()
    {
        Excluding state = new() { Shown = 1, Password = "hunter2", Token = "hunter2", Cache = "hunter2" };
        Assert.DoesNotContain("hunter2", serializers.Own.Serialize(state).ToString(), StringComparison.Ordinal);
        Assert.Equal(1, serializers.Copy(new Converted { Kept = 1, Excluded = 2 }).Kept);
    }

    [Fact]
    public void Exception_KeepsItsMessage() => Assert.Equal("no tea", serializers.Copy(new SoldOutException("no tea", 3)).Message);

    [Fact]
    public void ProtocolBuffers_KeepTheirChoiceAndPresence_AlsoInRecordsOfOrleans()
    {
        object[] messages =
        [
            Value.ForNumber(5), Value.ForNumber(0), Value.ForString("five"), Value.ForString(""), Value.ForBool(false), Value.ForNull(),
            new Value(), Value.ForList(Value.ForNumber(1), Value.ForBool(true)),
            Value.ForStruct(new Struct { Fields = { ["a"] = Value.ForNumber(1) } }), new EnumValueDescriptorProto { Number = 0 },
        ];
        Assert.All(messages, message =>
        {
            Assert.Equal(message, serializers.Copy(message));
            Assert.Equal(message, serializers.Own.Deserialize<object>(serializers.OrleansJson.Serialize(message)));
        });
    }

    [Fact]
    public void Property_WhoseSetterChangesAnother_IsRefused() =>
        Assert.Contains("Choice.Number", Assert.Throws<StateRefusedException>(() => serializers.Copy(new Choice { Number = 5 })).Message);

    private object CopyOfOrleans(object state) => serializers.Binary.Deserialize<object>(serializers.Binary.SerializeToArray(state))!;

    public interface IPair
    {
        int Kept { get; set; }
    }

    [GenerateSerializer]
    public sealed class Offer
    {
        [Id(0)] private int _secret;

        [Id(1)] public int Price { get; set; } = 1;
        [Id(2)] public bool PriceSpecified { get; set; }
        [Id(3)] public string? Note { get; set; }
        [Id(4)] public List<string>? Tags { get; set; } = ["new"];

        public bool ShouldSerializeNote() => false;

        public bool ShouldSerializeTags() => Tags?.Count > 1;

        public Offer WithSecret(int secret)
        {
            _secret = secret;
            return this;
        }

        public override string ToString() => $"{Price} {PriceSpecified} {Note} {string.Join('+', Tags ?? ["null"])} {_secret}";
    }

    [GenerateSerializer, DataContract]
    public class Contract
    {
        [Id(0)] private int _secret;

        [Id(1), DataMember] public int Shown { get; set; }
        [Id(2)] public virtual int Internal { get; set; }

        public Contract WithSecret(int secret)
        {
            _secret = secret;
            return this;
        }

        public override string ToString() => $"{Shown} {Internal} {_secret}";
    }

    [GenerateSerializer, DataContract]
    public sealed class SubContract : Contract
    {
        [Id(0)] public override int Internal { get; set; }
    }

    [GenerateSerializer, DataContract]
    public sealed record ContractRecord([property: DataMember] int Shown, string Internal);

    [GenerateSerializer(GenerateFieldIds = GenerateFieldIds.PublicProperties), DataContract]
    public sealed record GeneratedIds
    {
        public int Internal { get; set; }
    }

    [GenerateSerializer]
    public sealed class Ignoring
    {
        [Id(0), IgnoreDataMember] private int _secret;

        [Id(1), IgnoreDataMember] public int Internal { get; set; }

        public Ignoring WithSecret(int secret)
        {
            _secret = secret;
            return this;
        }

        public override string ToString() => $"{Internal} {_secret}";
    }

    [GenerateSerializer, JsonObject(MemberSerialization.OptIn)]
    public sealed record OptingIn
    {
        [Id(0)] public int Internal { get; init; }
    }

    [GenerateSerializer, JsonObject(MemberSerialization.Fields)]
    public sealed record ByFields
    {
        [Id(0)] public int Number { get; set; }
    }

    [GenerateSerializer, DataContract]
    public sealed class Excluding
    {
        [Id(0), NonSerialized] public string? Cache;

        [Id(1), DataMember] public int Shown { get; set; }
        [Id(2), JsonIgnore] public string? Password { get; set; }
        [Id(3), JsonIgnore, IgnoreDataMember] public string? Token { get; set; }
    }

    [GenerateSerializer]
    public class Shadowed
    {
        [Id(0)] public int Value { get; set; }
    }

    [GenerateSerializer]
    public sealed class Shadowing : Shadowed
    {
        [Id(0)] public new string? Value { get; set; }

        public static Shadowing Of(int first, string second)
        {
            Shadowing state = new() { Value = second };
            ((Shadowed)state).Value = first;
            return state;
        }

        public override string ToString() => $"{base.Value} {Value}";
    }

    [GenerateSerializer]
    public sealed record Caching
    {
        [Id(0)] public int Number { get; set; }
        [Id(1)] public Converted? Pair { get; set; }

        [OnDeserialized]
        private void Rebuild(StreamingContext context) => Number = Math.Abs(Number);
    }

    [GenerateSerializer, JsonConverter(typeof(PairConverter))]
    public sealed record Converted : IPair
    {
        [Id(0)] public int Kept { get; set; }
        [Id(1)] public int Lost { get; set; }
        [Id(2), JsonIgnore] public int Excluded { get; set; }
    }

    [GenerateSerializer]
    public sealed record Pair : IPair
    {
        [Id(0)] public int Kept { get; set; }
        [Id(1)] public int Lost { get; set; }
    }

    [GenerateSerializer]
    public sealed record Converting
    {
        [Id(0), JsonConverter(typeof(PairConverter))] public Pair? Pair { get; set; }
    }

    public sealed class PairConverter : JsonConverter<IPair>
    {
        public override void WriteJson(JsonWriter writer, IPair? value, JsonSerializer serializer) => writer.WriteValue(value!.Kept);

        public override IPair ReadJson(
            JsonReader reader, System.Type objectType, IPair? existingValue, bool hasExistingValue, JsonSerializer serializer)
        {
            IPair pair = (IPair)Activator.CreateInstance(objectType)!;
            pair.Kept = (int)(long)reader.Value!;
            return pair;
        }
    }

    [GenerateSerializer, TypeConverter(typeof(TextConverter))]
    public sealed record Textual
    {
        [Id(0)] public int Kept { get; set; }
        [Id(1)] public int Lost { get; set; }
    }

    public sealed class TextConverter : TypeConverter
    {
        public override bool CanConvertFrom(ITypeDescriptorContext? context, System.Type sourceType) => sourceType == typeof(string);

        public override object ConvertFrom(ITypeDescriptorContext? context, CultureInfo? culture, object value) =>
            new Textual { Kept = int.Parse((string)value, culture) };

        public override object ConvertTo(
            ITypeDescriptorContext? context, CultureInfo? culture, object? value, System.Type destinationType) =>
            ((Textual)value!).Kept.ToString(culture);
    }

    [GenerateSerializer, Serializable]
    public sealed record Legacy : ISerializable
    {
        public Legacy()
        {
        }

        private Legacy(SerializationInfo info, StreamingContext context) => Kept = info.GetInt32("kept");

        [Id(0)] public int Kept { get; set; }
        [Id(1)] public int Lost { get; set; }

        public void GetObjectData(SerializationInfo info, StreamingContext context) => info.AddValue("kept", Kept);
    }

    /// <summary>A class of a library. Its two texts are one object, which Orleans' serializer writes once and JSON twice.</summary>
    public sealed class Foreign
    {
        private int _secret;

        public string? Name { get; set; }
        public string? Title { get; set; }
        internal Guid Instance { get; } = Guid.NewGuid();

        public static Foreign Of(string? name, int secret) => new() { Name = name, Title = name, _secret = secret };

        public int Secret() => _secret;

        public override string ToString() => $"{Name} {Title} {_secret}";
    }

    [GenerateSerializer]
    public record struct ForeignSurrogate(string? Name, string? Title, int Secret);

    [RegisterConverter]
    public sealed class ForeignConverter : IConverter<Foreign, ForeignSurrogate>
    {
        public Foreign ConvertFromSurrogate(in ForeignSurrogate surrogate) => Foreign.Of(surrogate.Name, surrogate.Secret);

        public ForeignSurrogate ConvertToSurrogate(in Foreign value) => new(value.Name, value.Title, value.Secret());
    }

    [GenerateSerializer]
    public sealed class SoldOutException(string text, int missing) : Exception(text)
    {
        [Id(0)] public int Missing { get; } = missing;
    }

    public sealed class Choice
    {
        private object? _value;

        public int Number { get => _value as int? ?? 0; set => _value = value; }
        public string Text { get => _value as string ?? ""; set => _value = value; }
    }
}
