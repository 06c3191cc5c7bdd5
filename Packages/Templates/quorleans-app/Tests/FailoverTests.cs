using Orleans.Hosting;
using Orleans.TestingHost;
using Quorleans.Testing;

namespace Company.App.Tests;

public sealed class FailoverTests
{
    [Fact]
    public async Task Cart_SurvivesTheCrashOfItsLeader()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        InProcessTestClusterBuilder builder = new(initialSilosCount: 3);
        builder.Options.ConfigureFileLogging = false;
        builder.ConfigureSilo((_, silo) => silo.UseQuorleans().UseQuorleansStrictClasses());
        await using InProcessTestCluster cluster = builder.Build();
        await cluster.DeployAsync(cancellation);
        TestStore store = cluster.GetStore();
        ICartGrain cart = cluster.Client.GetGrain<ICartGrain>("ann");
        await cart.Add("tea");

        SiloHandle leader = await store.GetLeaderAsync(cart, cancellation);
        await store.CrashAsync(leader, cancellation);

        // The grain may run on another silo. Without its activation, the next call must read the store.
        await cluster.DeactivateAsync(cart);
        Cart after = await cart.Add("tea");
        Assert.Equal(2, after.Items["tea"]);
    }
}
