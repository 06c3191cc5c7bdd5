using System.Net;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Quorleans.Hosting;

/// <summary>Keeps an application away from its store while a build runs it, as the generators of OpenAPI documents do.</summary>
/// <remarks>It drops the settings that name a store or a port. <see cref="TestClusterFolder"/> then supplies temporary ones.</remarks>
internal sealed class BuildTimeStore : IPostConfigureOptions<QuorleansOptions>, IPostConfigureOptions<EndpointOptions>
{
    private readonly Lazy<TestClusterFolder> _temporary;

    private BuildTimeStore(IServiceProvider services) => _temporary = new(services.GetRequiredService<TestClusterFolder>);

    /// <summary>Whether the process is a tool of Microsoft.Extensions.ApiDescription.Server, Swashbuckle or NSwag.</summary>
    private static bool IsBuild => Assembly.GetEntryAssembly()?.GetName().Name
        is "GetDocument.Insider" or "dotnet-swagger" or "dotnet-nswag" or "NSwag.AspNetCore.Launcher";

    /// <summary>Adds it in a build. Call it after <see cref="TestClusterFolder.AddTo"/>.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (!IsBuild) return;
        services.AddSingleton<IPostConfigureOptions<QuorleansOptions>>(static provider => new BuildTimeStore(provider));
        services.AddSingleton<IPostConfigureOptions<EndpointOptions>>(static provider => new BuildTimeStore(provider));
    }

    /// <inheritdoc/>
    public void PostConfigure(string? name, QuorleansOptions options)
    {
        options.Nodes.Clear();
        (options.Join, options.ClusterFile, options.Connection, options.Address, options.Node) = (null, null, null, null, null);
        (options.Secret, options.SecretFile, options.TlsMode, options.Backup.Folder) = (null, null, default, null);
        (options.StoresData, options.MayCreateStore, options.Archive) = (true, true, null);
        (options.DataDirectory, options.Port) = (_temporary.Value.Folder, _temporary.Value.FreePorts[2]);
    }

    /// <inheritdoc/>
    public void PostConfigure(string? name, EndpointOptions options)
    {
        (options.AdvertisedIPAddress, options.SiloListeningEndpoint, options.GatewayListeningEndpoint) = (IPAddress.Loopback, null, null);
        (options.SiloPort, options.GatewayPort) = (_temporary.Value.FreePorts[0], _temporary.Value.FreePorts[1]);
    }
}
