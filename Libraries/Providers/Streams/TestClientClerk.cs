using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Orleans.Messaging;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Configuration;

namespace Quorleans.Providers.Streams;

/// <summary>The Clerk of a test cluster's client that has none. It uses grain calls, because the gateways may have no sockets.</summary>
internal sealed class TestClientClerk : IDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lazy<Task<IClerk>> _opened;

    /// <summary>Creates the Clerk of a client. Its first operation opens it.</summary>
    public TestClientClerk(IServiceProvider services)
    {
        ClerkOptions options = services.GetRequiredService<IOptionsFactory<ClerkOptions>>().Create(Options.DefaultName);
        _opened = new(() => Task.Run(() => OpenAsync(services, options)));
        Clerk = new DeferredClerk(_opened, options.OperationTimeout, TimeProvider.System, static () =>
            "No silo of the test cluster has described a store. Call UseQuorleans on them, and let their call filters pass each call "
            + "with IsQuorleansCall. For a separate store, call AddQuorleansClerk(\"host:port\") on the client.");
    }

    /// <summary>The Clerk.</summary>
    public IClerk Clerk { get; }

    /// <summary>Adds the service to a client. It is null outside of test clusters.</summary>
    public static void AddTo(IServiceCollection registered) => registered.TryAddSingleton(services =>
        TestClusters.IsInProcess(registered) || TestClusters.FindClassic(services) is not null ? new TestClientClerk(services) : null!);

    /// <inheritdoc/>
    public void Dispose() => _stopping.Cancel();

    private async Task<IClerk> OpenAsync(IServiceProvider services, ClerkOptions options)
    {
        IGrainFactory grains = services.GetRequiredService<IGrainFactory>();
        LearnedDirectory directory = new(services.GetRequiredService<IGatewayListProvider>(), new ClientSecurity(null, null, null));
        while (!await directory.RefreshAsync(new HedgedCalls(grains, gateways: null), _stopping.Token).ConfigureAwait(false))
            await Task.Delay(Pause, _stopping.Token).ConfigureAwait(false);
        options.Controller ??= GroupNames.Controller;
        directory.Complete(options);
        OrleansClerk clerk = new(grains, options);
        _stopping.Token.Register(clerk.Dispose);
        return clerk;
    }
}
