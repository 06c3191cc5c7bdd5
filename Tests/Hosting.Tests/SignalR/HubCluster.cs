using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Processes.Hubs;

namespace Quorleans.Hosting.Tests.SignalR;

/// <summary>Three silos and two Orleans clients with a secret, and Redis if it is installed. The last client lacks MessagePack.</summary>
public sealed class HubCluster : IAsyncLifetime
{
    internal const int Client = 3, JsonClient = 4;
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    public HubCluster() => Processes = new(_folder.Path, count: 5, nodes: 3)
    {
        Settings = static process => process == JsonClient ? ["--OnlyJson=true"] : [],
    };

    internal static bool HasRedis => File.Exists("/usr/bin/redis-server");

    internal HubProcesses Processes { get; }

    public async ValueTask InitializeAsync()
    {
        if (HasRedis) await Processes.StartRedisAsync();
        await Processes.StartAsync(0, 1, 2);
        await Processes.StartAsync(Client, JsonClient);
    }

    public async ValueTask DisposeAsync()
    {
        await Processes.DisposeAsync();
        _folder.Dispose();
    }
}
