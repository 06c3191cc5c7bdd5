using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.Providers.Storage;

namespace Quorleans.Testing;

/// <summary>
/// Applies the <see cref="ClusterFaults"/> in one silo. The receiver refuses a grain call. The sender refuses a request to a peer port,
/// because that port does not know who calls.
/// </summary>
internal sealed class SiloFaults : IIncomingGrainCallFilter, ILifecycleParticipant<ISiloLifecycle>
{
    private readonly TestSilo _silo;
    private readonly ILocalSiloDetails _details;
    private readonly ClusterFaults? _faults;

    private SiloFaults(IServiceProvider services)
    {
        // The silo finds its test cluster while its options are read.
        _ = services.GetRequiredService<IOptions<QuorleansOptions>>().Value;
        _silo = services.GetRequiredService<TestSilo>();
        _details = services.GetRequiredService<ILocalSiloDetails>();
        if (_silo.Cluster is { } cluster) _faults = ClusterFaults.Of(cluster);
    }

    /// <summary>Registers it. <see cref="TestSilo.AddTo"/> calls this method by its name, so that tests need no set-up.</summary>
    public static void AddTo(IServiceCollection services) => services
        .AddSingleton(static silo => new SiloFaults(silo))
        .AddSingleton<IIncomingGrainCallFilter>(static silo => silo.GetRequiredService<SiloFaults>())
        .AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(static silo => silo.GetRequiredService<SiloFaults>())
        .AddSingleton<IWriteInterceptor>(static silo => silo.GetRequiredService<SiloFaults>()._faults!);

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle)
    {
        if (_silo.Cluster is not { } cluster) return;
        _silo.Services.GetRequiredService<PeerClient>().CutOff =
            node => _silo.IsCutOff || cluster.Silos.Any(other => other.IsCutOff && other.Node.Name == node);
    }

    /// <inheritdoc/>
    public Task Invoke(IIncomingGrainCallContext context) =>
        _faults is null || context.TargetId.IsSystemTarget() ? context.Invoke() : FilterAsync(context);

    private async Task FilterAsync(IIncomingGrainCallContext call)
    {
        if (IsCut(call))
        {
            throw call.IsQuorleansCall()
                ? NodeUnavailableException.NodeIsNotUp(_silo.Node.Name, call.TargetId.ToString())
                : new SiloUnavailableException("The test has crashed the silo of the grain or of its caller.");
        }

        try
        {
            await call.Invoke();
        }
        catch (Exception) when (IsCut(call))
        {
            // The error is lost like any other response.
        }

        // A call that began earlier, such as a watch, must not respond across the cut.
        if (IsCut(call)) throw new SiloUnavailableException("The response is lost, because the test has crashed or isolated a silo.");
    }

    private bool IsCut(IIncomingGrainCallContext call)
    {
        if (_faults!.Outages.IsEmpty) return false;
        SiloAddress? sender = EvictedCallFilter.FindCallingSilo(call);
        Outage here = _faults.Outages.GetValueOrDefault(_details.SiloAddress);
        Outage there = sender is null ? Outage.None : _faults.Outages.GetValueOrDefault(sender);
        if (here == Outage.Crashed || there == Outage.Crashed) return true;
        bool isAnyIsolated = here == Outage.Isolated || there == Outage.Isolated;
        return isAnyIsolated && call.IsQuorleansCall() && !_details.SiloAddress.Equals(sender);
    }
}
