using System.Diagnostics;
using System.Net;
using System.Reflection;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Quorleans.Providers.Configuration;

namespace Quorleans.Hosting;

/// <summary>
/// Gives each of Orleans' test clusters and each application in a <c>WebApplicationFactory</c> a temporary data directory,
/// unless one is set. In the default directory, tests would join each other and change the developer's store. A web test also gets free
/// ports; Orleans' test cluster chooses its own.
/// </summary>
/// <param name="registered">The silo's registrations. Tests add their own after the application's.</param>
/// <param name="isInFactory">Whether a <c>WebApplicationFactory</c> has called the application's entry point.</param>
/// <param name="services">The silo's services.</param>
internal sealed class TestClusterFolder(IServiceCollection registered, bool isInFactory, IServiceProvider services)
    : IPostConfigureOptions<QuorleansOptions>, IConfigureOptions<EndpointOptions>, IDisposable
{
    private const string FactoryAssembly = "Microsoft.AspNetCore.Mvc.Testing";
    private static readonly Lazy<string> Root = new(CreateRoot);
    private readonly PortClaims _ports = new();
    private string? _webFolder;
    private int[]? _free;

    /// <summary>For the silo, the gateway and the peer port.</summary>
    public int[] FreePorts => _free ??= LoopbackPorts.ClaimFree(_ports, 3);

    /// <summary>A data directory that is deleted with the host.</summary>
    public string Folder => _webFolder ??= Path.Combine(Root.Value, Guid.NewGuid().ToString("n"));

    // With UseKestrel, a factory registers no server of its own.
    private bool IsWebTest => isInFactory || registered.Any(IsTestServer);

    /// <summary>Registers the settings for tests.</summary>
    public static void AddTo(IServiceCollection services)
    {
        bool isInFactory = AppDomain.CurrentDomain.GetAssemblies().Any(IsFactory)
            && new StackTrace().GetFrames().Any(static frame => IsFactory(frame.GetMethod()?.Module.Assembly));
        services.AddSingleton(provider => new TestClusterFolder(services, isInFactory, provider));
        services.AddSingleton<IPostConfigureOptions<QuorleansOptions>>(static provider => provider.GetRequiredService<TestClusterFolder>());
        services.AddSingleton<IConfigureOptions<EndpointOptions>>(static provider => provider.GetRequiredService<TestClusterFolder>());
    }

    /// <inheritdoc/>
    public void PostConfigure(string? name, QuorleansOptions options)
    {
        if (options.NamesCluster) return;
        bool isTemporary = !options.Sets.Directory;
        if (isTemporary) UseTemporaryFolder(options);
        if (name == Options.DefaultName && options.HasSection) services.GetService<TestSilo>()?.Configure(options, isTemporary);
    }

    /// <inheritdoc/>
    public void Configure(EndpointOptions options)
    {
        if (!IsWebTest || services.GetRequiredService<IOptions<QuorleansOptions>>().Value.NamesCluster) return;
        options.AdvertisedIPAddress ??= IPAddress.Loopback;
        if (options is { SiloPort: EndpointOptions.DEFAULT_SILO_PORT, SiloListeningEndpoint: null }) options.SiloPort = FreePorts[0];
        if (options is { GatewayPort: EndpointOptions.DEFAULT_GATEWAY_PORT, GatewayListeningEndpoint: null })
            options.GatewayPort = FreePorts[1];
    }

    /// <summary>Deletes the store of a web test. The node was created after this object, so it is closed already.</summary>
    public void Dispose()
    {
        _ports.Dispose();
        if (Atomic.Take(ref _webFolder) is { } folder) Delete(folder);
    }

    private void UseTemporaryFolder(QuorleansOptions options)
    {
        string? classic = TestClusters.FindClassic(services);
        if (classic is not null || TestClusters.IsInProcess(registered))
        {
            // The service id is random for each test cluster.
            string id = classic ?? services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId;
            options.DataDirectory = Path.Combine(Root.Value, Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(id)), 0, 8));
        }
        else if (IsWebTest)
        {
            options.DataDirectory = Folder;
            if (!options.Sets.Port) options.Port = FreePorts[2];
        }
    }

    private static bool IsFactory(Assembly? assembly) => assembly?.GetName().Name == FactoryAssembly;

    private static bool IsTestServer(ServiceDescriptor service) => service.ServiceType == typeof(IServer) && !service.IsKeyedService
        && service.ImplementationType?.Assembly.GetName().Name == "Microsoft.AspNetCore.TestHost";

    // The data of a test cluster outlives its silos, because a test may restart all of them.
    private static string CreateRoot()
    {
        string root = Directory.CreateTempSubdirectory("quorleans-tests-").FullName;
        AppDomain.CurrentDomain.ProcessExit += (_, _) => Delete(root);
        return root;
    }

    private static void Delete(string folder)
    {
        try
        {
            Directory.Delete(folder, recursive: true);
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            // A silo was not stopped and still writes there, or has never started.
        }
    }
}
