using System.Runtime.Serialization;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.TypeSystem;
using Quorleans.Providers.Streams;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Tests.Streams;

/// <summary>An event class that had the name of its alias, in another assembly.</summary>
[GenerateSerializer, Alias("Shop.Order")]
public sealed class MovedOrder
{
    [Id(0)]
    public object? Content { get; set; }
}

/// <summary>Stored events whose classes have moved, and parts of a record.</summary>
public sealed class EventReaderTests : IDisposable
{
    private readonly ServiceProvider _services = new ServiceCollection().AddSerializer().BuildServiceProvider();

    private EventReader Reader => new(_services);

    /// <summary>Serializes events as a program in which <see cref="MovedOrder"/> has another name, and no alias.</summary>
    public static byte[] WriteAs(string name, List<object> events)
    {
        using ServiceProvider earlier = new ServiceCollection().AddSerializer().AddSingleton<ITypeConverter>(new EarlierName(name))
            .Configure<TypeManifestOptions>(static types => types.AllowAllTypes = true).BuildServiceProvider();
        return earlier.GetRequiredService<Serializer>().SerializeToArray(events);
    }

    public void Dispose() => _services.Dispose();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Class_ThatHasMoved_IsFoundByItsAlias_AlsoInsideOtherTypes(bool hadTheAlias)
    {
        List<object> events =
            [new MovedOrder { Content = new MovedOrder { Content = "tea" } }, new List<MovedOrder> { new() }, new MovedOrder[] { new() }];
        byte[] stored = hadTheAlias ? _services.GetRequiredService<Serializer>().SerializeToArray(events) : WriteAs("Shop.Order", events);
        Assert.Equal(!hadTheAlias, stored.AsSpan().IndexOf("Shop.Order,Shop.Earlier"u8) > 0);
        Assert.True(stored.AsSpan().IndexOf("MovedOrder"u8) < 0);
        List<object?> read = Reader.ReadEvents(stored, 0, 2);
        Assert.Equal("tea", Assert.IsType<MovedOrder>(Assert.IsType<MovedOrder>(read[0]).Content).Content);
        Assert.Single(Assert.IsType<List<MovedOrder>>(read[1]));
        Assert.Single(Assert.IsType<MovedOrder[]>(read[2]));
    }

    [Theory, Slow]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void Class_WithoutAnAlias_IsNamedInTheError_WithTheWayOut(int position)
    {
        byte[] stored = WriteAs("Shop.Purchase", [new MovedOrder(), new List<MovedOrder>(), new List<object> { new MovedOrder() }, 7]);
        string message = Assert.Throws<SerializationException>(() => Reader.ReadEvents(stored, position, position)).Message;
        Assert.Contains("the type 'Shop.Purchase'", message, StringComparison.Ordinal);
        Assert.Contains("[Alias(\"Shop.Purchase\")]", message, StringComparison.Ordinal);
        Assert.Equal([7], Reader.ReadEvents(stored, 3, 3));
    }

    [Fact]
    public void Event_AfterAnUnreadableOne_KeepsTheObjectsThatTheyShare()
    {
        Note shared = Note.Of(5);
        byte[] stored = WriteAs("Shop.Purchase", [new MovedOrder { Content = shared }, shared, shared]);
        Assert.Equal([5, 5], Reader.ReadEvents(stored, 1, 2).Select(static note => ((Note)note!).Number));
    }

    [Fact]
    public void Copy_OfSomeEvents_HasOnlyThese_ButAllForEarlierVersions()
    {
        Serializer serializer = _services.GetRequiredService<Serializer>();
        List<object?> events = [.. Enumerable.Range(0, 20).Select(static number => (object?)number)];
        StreamRecord whole = StreamRecord.Create(StreamId.Create("orders", "ann"), default, 20, [], serializer.SerializeToArray(events));
        StreamRecord copy = new RecordPart(whole, 16, 2).Copy(new RecordPart(whole, 3, 1).Copy(null));
        Assert.Equal([3, 16, 17], Reader.ReadEvents(copy.Events, 0, copy.Count - 1));
        Assert.Equal([16], Reader.ReadEvents(new RecordPart(copy, 1, 1).Copy(null).Events, 0, 0));
        Assert.Equal(events, serializer.Deserialize<List<object?>>(copy.Events));
    }

    private sealed class EarlierName(string name) : ITypeConverter
    {
        public bool TryFormat(Type type, out string formatted)
        {
            formatted = RuntimeTypeNameFormatter.Format(type)
                .Replace(typeof(MovedOrder).FullName!, name, StringComparison.Ordinal)
                .Replace("," + typeof(MovedOrder).Assembly.GetName().Name, ",Shop.Earlier", StringComparison.Ordinal);
            return formatted.Contains(name, StringComparison.Ordinal);
        }

        public bool TryParse(string formatted, out Type type)
        {
            type = null!;
            return false;
        }
    }
}
