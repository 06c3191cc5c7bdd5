using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Runtime.Placement;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers;

namespace Quorleans.Hosting.Tests;

/// <summary>The package leaves an application's silo as it is. Exceptions stand in docs/hosting.md.</summary>
public sealed class GoodGuestTests
{
    [Fact]
    public void ResolvedOptions_AreEqual_WithAndWithoutTheStore_ExceptForOneRule()
    {
        HostApplicationBuilder plain = Build(static silo => silo.Services.AddSingleton<IMembershipTable, ProcessMembershipTable>()), guest = Build(static silo => silo.UseQuorleans());
        IReadOnlyList<Type> types = ResolvedOptions.Find(plain.Services);
        using IHost without = plain.Build(), with = guest.Build();
        SortedDictionary<string, string> before = ResolvedOptions.Read(without.Services, types), after = ResolvedOptions.Read(with.Services, types);
        Assert.True(before.Count > 200, $"Only {before.Count} options were found.");
        // With this rule, silos whose clocks differ evict each other while they join.
        const string rule = "ClusterMembershipOptions.EvictWhenMaxJoinAttemptTimeExceeded";
        Assert.Equal(("True", "False"), (before[rule], after[rule]));
        before[rule] = after[rule];
        Assert.Equal([], before.Keys.Union(after.Keys).Where(name => before.GetValueOrDefault(name) != after.GetValueOrDefault(name))
            .Select(name => $"{name}: {before.GetValueOrDefault(name)} -> {after.GetValueOrDefault(name)}"));
    }

    [Fact]
    public void ServicesOfTheApplication_AreNotReplaced()
    {
        Dictionary<Type, string> before = Last(Build(static _ => { }).Services), after = Last(Build(static silo => silo.UseQuorleans()).Services);
        Assert.Contains(typeof(IFatalErrorHandler), before.Keys);
        Assert.Equal([], before.Where(service => after[service.Key] != service.Value).Select(service => $"{service.Key}: {service.Value} -> {after[service.Key]}"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void StorageForSubscriptions_IsTheApplications_IfItHasOne(bool isFirst)
    {
        using IHost host = Build(silo =>
        {
            if (isFirst) silo.AddMemoryGrainStorage("PubSubStore");
            silo.UseQuorleans();
            if (!isFirst) silo.AddMemoryGrainStorage("PubSubStore");
        }).Build();
        Assert.IsType<MemoryGrainStorage>(host.Services.GetRequiredKeyedService<IGrainStorage>("PubSubStore"));
    }

    [Fact]
    public void StorageForSubscriptions_KeepsNoRecordOfAnEndedStream()
    {
        using IHost host = Build(static silo => silo.UseQuorleans()).Build();
        Assert.True(host.Services.GetRequiredService<IOptionsMonitor<QuorleansGrainStorageOptions>>().Get("PubSubStore").DeleteStateOnClear);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void SecondStore_IsRefusedWithoutAKey_AndStandsBesideTheFirstWithOne(bool isFirst)
    {
        const string gateway = "127.0.0.1:1"; // nothing connects before the first operation
        OrleansConfigurationException refusal = Assert.Throws<OrleansConfigurationException>(() => Build(silo => Add(silo, static services => services.AddQuorleansClerk(gateway))));
        Assert.Contains("AddQuorleansClerk(\"archive\", ", refusal.Message, StringComparison.Ordinal);
        using IHost host = Build(silo => Add(silo, static services => services.AddQuorleansClerk("archive", gateway))).Build();
        Assert.NotSame(host.Services.GetRequiredKeyedService<IClerk>("archive"), host.Services.GetRequiredService<IClerk>());

        void Add(ISiloBuilder silo, Action<IServiceCollection> addSecond)
        {
            if (isFirst) addSecond(silo.Services);
            silo.UseQuorleans();
            if (!isFirst) addSecond(silo.Services);
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void OtherClusteringProvider_IsRefused_IfTheSilosStoreTheDataOnSeveralNodes(int nodes)
    {
        using IHost host = Build(silo =>
        {
            silo.UseQuorleans(options =>
            {
                options.Node = "n1";
                for (int i = 1; i <= nodes; i++) options.Nodes.Add($"127.0.0.1:{i}");
            });
            silo.Services.AddSingleton<IMembershipTable, ProcessMembershipTable>();
        }).Build();
        IConfigurationValidator validator = Assert.Single(host.Services.GetServices<IConfigurationValidator>(), static validator => validator is MembershipTableValidator);
        if (nodes == 1) validator.ValidateConfiguration();
        else Assert.Contains(nameof(ProcessMembershipTable), Assert.Throws<OrleansConfigurationException>(validator.ValidateConfiguration).Message, StringComparison.Ordinal);
    }

    private static HostApplicationBuilder Build(Action<ISiloBuilder> configure)
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?> { ["Orleans:ServiceId"] = "shop", ["Orleans:ClusterId"] = "blue", ["Orleans:Name"] = "silo-7" });
        builder.UseOrleans(configure);
        return builder;
    }

    // The container resolves the last registration. Services that Orleans resolves as lists are meant to grow.
    private static readonly Type[] Lists =
    [
        typeof(ILifecycleParticipant<ISiloLifecycle>), typeof(IConfigurationValidator), typeof(IOptionFormatter),
        typeof(IPlacementStrategyResolver),
    ];

    private static Dictionary<Type, string> Last(IServiceCollection services) => services
        .Where(static service => !service.IsKeyedService && service.ServiceType.Namespace != "Microsoft.Extensions.Options" && !Lists.Contains(service.ServiceType))
        .GroupBy(static service => service.ServiceType)
        .ToDictionary(static group => group.Key, static group => group.Last() is var last ? (last.ImplementationType ?? last.ImplementationInstance?.GetType() ?? last.ImplementationFactory?.Method.DeclaringType)?.ToString() ?? "" : "");
}
