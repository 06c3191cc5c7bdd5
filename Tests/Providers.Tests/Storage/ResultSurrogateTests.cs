using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Orleans.Serialization.Configuration;

namespace Quorleans.Providers.Tests.Storage;

public sealed class ResultSurrogateTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void SurrogateOfTheApplication_Wins_AlsoInAMember(bool isLoadedFirst)
    {
        ServiceCollection services = [];
        if (!isLoadedFirst) services.AddSerializer();
        services.Configure<TypeManifestOptions>(static types => types.AddConverter(typeof(OwnConverter<>)));
        using ServiceProvider provider = services.AddSerializer().BuildServiceProvider();
        Serializer serializer = provider.GetRequiredService<Serializer>();
        Found sent = new(new(default, "Ann", "7"));
        Assert.Equal("own 7", serializer.Deserialize<Found>(serializer.SerializeToArray(sent))!.Customer.ETag);
        Assert.Equal("own 7", provider.GetRequiredService<DeepCopier>().Copy(sent)!.Customer.ETag);
    }

    [Fact]
    public void Page_HasTheBytesOfVersion09()
    {
        using ServiceProvider provider = new ServiceCollection().AddSerializer().BuildServiceProvider();
        Serializer serializer = provider.GetRequiredService<Serializer>();
        StoredState<string> state = new(GrainId.Create("cart", "ann"), "tea", "7");
        GrainPage<StoredState<string>> page = new(new[] { state, state }, "next") { IsPartial = true };
        const string released =
            "MAFYBPisdXF1b3JsZWFucy5HcmFpblBhZ2VgMVtbcXVvcmxlYW5zLlN0b3JlZFN0YXRlYDFbW3N0cmluZ11dXV0wAYhDQZ9HcXVvcmxlYW5z"
            + "LlN0b3JlZFN0YXRlYDFbW3N0cmluZ11dW10ABSEgICBgVjOHE0EJY2FydODgIWCYD/ZjQQdhbm7g4EEHdGVhQQM36ODACeBBCW5leHToAAPg";
        Assert.Equal(released, Convert.ToBase64String(serializer.SerializeToArray<object>(page)));
        Assert.Equivalent(page, serializer.Deserialize<object>(Convert.FromBase64String(released)));
    }

    [GenerateSerializer, Alias("tests.Found")]
    internal sealed record Found(StoredState<string> Customer);

    [GenerateSerializer, Alias("tests.OwnSurrogate")]
    internal readonly record struct OwnSurrogate(string ETag);

    private sealed class OwnConverter<T> : IConverter<StoredState<T>, OwnSurrogate>
    {
        public StoredState<T> ConvertFromSurrogate(in OwnSurrogate surrogate) => new(default, default!, $"own {surrogate.ETag}");

        public OwnSurrogate ConvertToSurrogate(in StoredState<T> value) => new(value.ETag);
    }
}
