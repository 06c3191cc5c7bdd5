using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Serialization;
using Orleans.Storage;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers.Tests.Storage.Json;

/// <summary>The serializers of a silo that is not started.</summary>
public class Serializers : IDisposable
{
    private readonly IHost _host;

    public Serializers() : this(allowsAllTypes: false)
    {
    }

    protected Serializers(bool allowsAllTypes) => _host = new HostBuilder().UseOrleans(silo => silo.UseLocalhostClustering()
        .AddQuorleansGrainStorageAsDefault().Configure<OrleansJsonSerializerOptions>(json => json.AllowAllTypes = allowsAllTypes)).Build();

    /// <summary>The provider's serializer.</summary>
    public IGrainStorageSerializer Own => _host.Services.GetRequiredService<StateJsonSerializer>();

    /// <summary>Orleans' default serializer for states.</summary>
    public IGrainStorageSerializer OrleansJson => _host.Services.GetRequiredService<IGrainStorageSerializer>();

    /// <summary>Orleans' serializer for calls.</summary>
    public Serializer Binary => _host.Services.GetRequiredService<Serializer>();

    public T Copy<T>(T state) => Own.Deserialize<T>(Own.Serialize(state))!;

    public void Dispose()
    {
        _host.Dispose();
        GC.SuppressFinalize(this);
    }
}

/// <summary>Serializers that accept types without <c>[GenerateSerializer]</c>.</summary>
public sealed class OpenSerializers() : Serializers(allowsAllTypes: true);
