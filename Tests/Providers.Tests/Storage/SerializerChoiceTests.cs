using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Newtonsoft.Json;
using Newtonsoft.Json.Converters;
using Orleans.Serialization;
using Orleans.Storage;
using Quorleans.Providers.Storage.Json;
using Quorleans.Providers.Tests.Storage.Json;

namespace Quorleans.Providers.Tests.Storage;

/// <summary>Which serializer a provider uses.</summary>
public sealed class SerializerChoiceTests
{
    [Theory, Slow]
    [InlineData("nothing", typeof(StateJsonSerializer))]
    [InlineData("streams", typeof(StateJsonSerializer))]
    [InlineData("all types", typeof(StateJsonSerializer))]
    [InlineData("a setting", typeof(JsonGrainStorageSerializer))]
    [InlineData("a converter", typeof(JsonGrainStorageSerializer))]
    [InlineData("own JSON", typeof(JsonGrainStorageSerializer))]
    [InlineData("for all", typeof(OrleansGrainStorageSerializer))]
    [InlineData("by name", typeof(OrleansGrainStorageSerializer))]
    public void Provider_UsesWhatTheApplicationHasChosen(string choice, Type expected)
    {
        using IHost host = Build(services => _ = choice switch
        {
            "streams" => services.AddOrleans(static silo => silo.AddMemoryStreams("events")),
            "all types" => Configure(services, static json => json.AllowAllTypes = true),
            "a setting" => Configure(services, static json => json.JsonSerializerSettings.TypeNameHandling = TypeNameHandling.None),
            "a converter" => Configure(services, static json => json.JsonSerializerSettings.Converters.Add(new StringEnumConverter())),
            "own JSON" => services.AddSingleton<IGrainStorageSerializer>(
                new JsonGrainStorageSerializer(new OrleansJsonSerializer(Options.Create(new OrleansJsonSerializerOptions())))),
            "for all" => services.AddSingleton<IGrainStorageSerializer, OrleansGrainStorageSerializer>(),
            "by name" => services.AddKeyedSingleton<IGrainStorageSerializer, OrleansGrainStorageSerializer>("carts"),
            _ => services,
        });
        Assert.IsType(expected, SerializerOf(host));
    }

    [Fact]
    public void OwnSerializer_FollowsTheAllowList_AndLeavesOrleansSettingsAlone()
    {
        using IHost host = Build(static services => Configure(services, static json => json.AllowAllTypes = true));
        IGrainStorageSerializer own = SerializerOf(host);
        Assert.Equal(7, own.Deserialize<Unmarked>(own.Serialize(new Unmarked { Number = 7 }))!.Number);
        JsonSerializerSettings settings =
            host.Services.GetRequiredService<IOptions<OrleansJsonSerializerOptions>>().Value.JsonSerializerSettings;
        Assert.Equal((DefaultValueHandling.Ignore, null), (settings.DefaultValueHandling, settings.ContractResolver));
        Assert.DoesNotContain(settings.Converters, static converter => converter is OrleansConverter);
        Assert.IsType<JsonGrainStorageSerializer>(host.Services.GetRequiredService<IGrainStorageSerializer>());
    }

    private static IServiceCollection Configure(IServiceCollection services, Action<OrleansJsonSerializerOptions> configure) =>
        services.Configure(configure);

    private static IGrainStorageSerializer SerializerOf(IHost host) =>
        host.Services.GetRequiredService<IOptionsMonitor<QuorleansGrainStorageOptions>>().Get("carts").GrainStorageSerializer;

    private static IHost Build(Action<IServiceCollection> configure)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleans(static silo => silo.UseLocalhostClustering().AddQuorleansGrainStorage("carts"));
        configure(builder.Services);
        return builder.Build();
    }
}
