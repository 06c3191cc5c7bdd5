using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Indexes;

[Alias("test.IMemberGrain")]
public interface IMemberGrain : IGrainWithStringKey
{
    [Alias("SetMail")]
    Task SetMail(string mail);
}

public sealed class MemberGrain([PersistentState("profile")] IPersistentState<User> state) : Grain, IMemberGrain
{
    public Task SetMail(string mail)
    {
        state.State.Mail = mail;
        return state.WriteStateAsync();
    }
}

[Alias("test.IVisitGrain")]
public interface IVisitGrain : IGrainWithStringKey
{
    [Alias("Count")]
    Task<int> Count();
}

public sealed class VisitGrain : Grain<User>, IVisitGrain
{
    public async Task<int> Count()
    {
        State.Age++;
        await WriteStateAsync();
        return State.Age;
    }
}

/// <summary>Indexes and expiry in silos, as applications use them.</summary>
public sealed class IndexedGrainTests
{
    private static readonly GrainIndex<User, string> ByMail =
        new("mail", "member", "profile", static user => [user.Mail]) { IsUnique = true };

    [Fact, Slow]
    public async Task IndexAndExpiry_BeginAfterARollingUpgrade_AndWorkAcrossSilos()
    {
        bool isUpgraded = false;
        await using RunningCluster running = await RunningCluster.StartAsync(options => options with { ConfigureSilo = Configure });
        EmbeddedCluster cluster = running.Cluster;
        IServiceProvider services = cluster.GetServices("n1")!;
        (IGrainFactory grains, GrainStates states) =
            (services.GetRequiredService<IGrainFactory>(), services.GetRequiredService<GrainStates>());
        await Eventually.Holds(
            "the index waits for n3", async () =>
                (await states.GetIndexStatusAsync(ByMail)).Reason?.Contains("Upgrade or stop it") == true,
            Expected.Of<QuorleansStorageException>);
        await grains.GetGrain<IMemberGrain>("ann").SetMail("a@x");

        isUpgraded = true;
        await cluster.StopNodeAsync("n3");
        await cluster.StartNodeAsync("n3");
        await Eventually.Holds("the index finds ann", async () =>
            (await states.FindAsync(ByMail, "a@x")).Items is [GrainId found] && found.Key.ToString() == "ann",
            Expected.Of<IndexNotReadyException>, Expected.Of<QuorleansStorageException>);

        // Both callers get the exception, and at least one of them is on another silo than the grain.
        foreach (string node in (string[])["n1", "n2"])
        {
            IMemberGrain bob = cluster.GetServices(node)!.GetRequiredService<IGrainFactory>().GetGrain<IMemberGrain>("bob");
            UniqueIndexException error = await Assert.ThrowsAsync<UniqueIndexException>(() => bob.SetMail("a@x"));
            Assert.Equal(("mail", GrainId.Create("member", "ann")), (error.IndexName, error.Owner));
        }

        IVisitGrain visit = grains.GetGrain<IVisitGrain>("page");
        await visit.Count();
        await Eventually.Holds("the state expires", async () => await states.ReadAsync<User>(visit.GetGrainId(), "state") is null,
            Expected.Of<QuorleansStorageException>);
        Assert.Equal(2, await visit.Count());

        void Configure(string node, ISiloBuilder silo)
        {
            LongTimeouts.ForSilo(silo);
            silo.Services.AddQuorleansClerk(LongTimeouts.ForClerk);
            silo.AddQuorleansGrainStorageAsDefault(static options => options.ExpireAfterByGrainType["visit"] = TimeSpan.FromSeconds(1));
            if (node != "n3" || isUpgraded) silo.AddQuorleansIndex(ByMail);
            else silo.Services.Remove(silo.Services.Single(static service =>
                !service.IsKeyedService && service.ImplementationType == typeof(EarlierWriters.Announcement)));
        }
    }

    [Theory]
    [InlineData("state", "Default", "calls that state 'profile'")]
    [InlineData("profile", "archive", "keeps it in the provider 'Default'")]
    [InlineData("profile", "missing", "needs the Quorleans grain storage provider 'missing'")]
    [InlineData("profile", "Default", "declared twice")]
    public void Index_WithAWrongName_PreventsTheStart(string state, string provider, string expected)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleans(silo => silo.AddQuorleansGrainStorageAsDefault().AddQuorleansGrainStorage("archive").AddQuorleansIndex(ByMail)
            .AddQuorleansIndex(new GrainIndex<User, int>("mail", "member", state, static user => [user.Age]), provider));
        using IHost host = builder.Build();
        IndexValidator validator = ActivatorUtilities.CreateInstance<IndexValidator>(host.Services);
        Assert.Contains(expected, Assert.Throws<OrleansConfigurationException>(validator.ValidateConfiguration).Message);
    }
}
