using Orleans.TestingHost;

namespace Quorleans.Testing.Tests;

/// <summary>Three silos that the tests of a class break and repair in turn.</summary>
public abstract class SharedCluster : IAsyncLifetime
{
    public abstract TestStore Store { get; }

    public abstract IClusterClient Client { get; }

    public abstract IReadOnlyList<SiloHandle> Silos { get; }

    public abstract ValueTask InitializeAsync();

    public abstract ValueTask DisposeAsync();
}

public sealed class InProcessCluster : SharedCluster
{
    private InProcessTestCluster _cluster = null!;

    public override TestStore Store => _cluster.GetStore();

    public override IClusterClient Client => _cluster.Client;

    public override IReadOnlyList<SiloHandle> Silos => _cluster.Silos;

    public override async ValueTask InitializeAsync() => _cluster = await Clusters.DeployAsync(3);

    public override ValueTask DisposeAsync() => _cluster.DisposeAsync();
}

public sealed class ClassicCluster : SharedCluster
{
    private TestCluster _cluster = null!;

    public override TestStore Store => _cluster.GetStore();

    public override IClusterClient Client => _cluster.Client;

    public override IReadOnlyList<SiloHandle> Silos => _cluster.Silos;

    public override async ValueTask InitializeAsync() => _cluster = await Clusters.DeployClassicAsync(3);

    public override ValueTask DisposeAsync() => _cluster.DisposeAsync();
}
