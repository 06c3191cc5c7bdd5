using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Streams;
using Quorleans.Grains.Placement;
using Quorleans.Providers.Streams;
using Quorleans.Providers.Streams.Appending;

namespace Quorleans.Hosting;

/// <summary>The address of the stream providers in a node's silo. It has no state.</summary>
[NodePlacement, Reentrant, GrainType(TypeName)]
internal sealed class QueueAppenderGrain(SiloLocator silos, ILocalSiloDetails silo) : NodeBoundGrain(silos, silo), IQueueAppenderGrain
{
    public const string TypeName = "quorleans.appender";

    /// <inheritdoc/>
    public Task<ForwardOutcome[]> Append(string provider, string layout, ForwardedBatch[] batches) =>
        ServiceProvider.GetKeyedService<IQueueAdapterFactory>(provider) is StreamAdapter adapter && adapter.Appends(layout)
            ? Task.WhenAll(batches.Select(adapter.AppendAsync))
            : Task.FromResult(Array.ConvertAll(batches, static _ => ForwardOutcome.Declined));
}
