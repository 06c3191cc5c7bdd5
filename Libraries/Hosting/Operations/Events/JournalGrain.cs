using Quorleans.GrainInterfaces;
using Quorleans.Grains.Placement;

namespace Quorleans.Hosting;

/// <summary>The address of a node's <see cref="NodeJournal"/>.</summary>
[NodePlacement, GrainType("quorleans.journal")]
internal sealed class JournalGrain(NodeHost host, SiloLocator silos, ILocalSiloDetails silo) : NodeBoundGrain(silos, silo), IJournalGrain
{
    /// <inheritdoc/>
    public Task<ClusterEvent[]> ReadEvents() => Task.FromResult(host.Recorder?.Journal.ReadEvents() ?? []);

    /// <inheritdoc/>
    public Task<NodeSample[]> ReadSamples(long sinceMs) => Task.FromResult(host.Recorder?.Journal.ReadSamples(sinceMs) ?? []);

    /// <inheritdoc/>
    public Task<NodeSample[]> ReadCopies(long sinceMs, string[] except) =>
        Task.FromResult(host.Recorder?.Journal.ReadCopies(sinceMs, except) ?? []);
}
