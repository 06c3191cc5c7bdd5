using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Runtime.Placement;
using Quorleans.Hosting.Shedding;
using Quorleans.Providers.Storage;

namespace Quorleans.Hosting.Tests;

/// <summary><c>UseQuorleansDefaults</c>, in the services of silos that do not start.</summary>
public sealed class DefaultsTests
{
    private static readonly string[] Parts = ["placement", "shedding", "heap", "cache", "detection"];

    // A named release never changes, so these values never do.
    [Fact]
    public void Version0_11_KeepsItsMeaning()
    {
        using ServiceProvider silo = Build(static silo => silo.UseQuorleans().UseQuorleansDefaults(QuorleansDefaults.V0_11));

        Assert.Equal(Parts, PartsOf(silo));
        Assert.Equal("1 s, from 1 to 2; 2 missed, 2 votes; table 5 s, alive 2 s; reconnects after 200 ms", DescribeDetection(silo));
        long heapBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        Assert.Equal(Math.Min(heapBytes / 10_000, 1_000_000), Get<GrainDirectoryOptions>(silo).CacheSize);
        Assert.Null(silo.GetService<Providers.Shapes.StrictClasses>());
    }

    [Fact]
    public void FailureDetection_IsThatOfTheSingleCall()
    {
        using ServiceProvider single = Build(static silo => silo.UseQuorleans().UseQuorleansFailureDetection());
        using ServiceProvider named = Build(static silo => silo.UseQuorleansDefaults(QuorleansDefaults.V0_11).UseQuorleans());

        Assert.Equal(DescribeDetection(single), DescribeDetection(named));
    }

    [Fact]
    public void EachChoiceOfParts_AddsOnlyThose()
    {
        using ServiceProvider plain = Build(static silo => silo.UseQuorleans());
        for (int bits = 0; bits < 1 << Parts.Length; bits++)
        {
            bool[] on = [.. Parts.Select((_, i) => (bits & (1 << i)) != 0)];
            QuorleansDefaults chosen = QuorleansDefaults.V0_11 with
            {
                Placement = on[0], LoadShedding = on[1], HeapLimit = on[2], DirectoryCache = on[3], FailureDetection = on[4],
            };
            using ServiceProvider silo = Build(silo => silo.UseQuorleans().UseQuorleansDefaults(chosen).UseQuorleansDefaults(chosen));

            Assert.Equal(Parts.Where((_, i) => on[i]), PartsOf(silo));
            if (!chosen.FailureDetection) Assert.Equal(DescribeDetection(plain), DescribeDetection(silo));
        }
    }

    [Fact]
    public void Development_HasNoFastDetection()
    {
        using ServiceProvider silo =
            Build(static silo => silo.UseQuorleans().UseQuorleansDefaults(QuorleansDefaults.V0_11), Environments.Development);

        Assert.Equal(Parts[..^1], PartsOf(silo));
        Assert.Equal(new ClusterMembershipOptions().ProbeTimeout, Get<ClusterMembershipOptions>(silo).ProbeTimeout);
    }

    [Theory]
    [InlineData(5d, null, null, "5 s, from 2.5 to 20")]
    [InlineData(15d, null, 15d, "15 s, from 7.5 to 15")]
    [InlineData(null, 3d, null, "3 s, from 3 to 6")]
    [InlineData(null, 0.5, 4d, "1 s, from 0.5 to 4")]
    [InlineData(null, null, 0.5, "0.5 s, from 0.5 to 0.5")]
    public void OwnProbes_Win_InEveryOrder_AndStayValid(double? timeout, double? min, double? max, string expected)
    {
        Action<ISiloBuilder>[] ways = [silo => silo.Configure<ClusterMembershipOptions>(Set), silo => silo.Services.PostConfigure(Own())];
        foreach (ServiceProvider silo in ways.SelectMany(InBothOrders))
            Assert.StartsWith($"{expected}; 3 missed, 2 votes; table 5 s", DescribeDetection(silo), StringComparison.Ordinal);

        Action<ClusterMembershipOptions> Own() => Set;

        void Set(ClusterMembershipOptions options)
        {
            options.NumMissedProbesLimit = 3;
            if (timeout is not null) options.ProbeTimeout = TimeSpan.FromSeconds(timeout.Value);
            if (min is not null) options.MinProbeTimeout = TimeSpan.FromSeconds(min.Value);
            if (max is not null) options.MaxProbeTimeout = TimeSpan.FromSeconds(max.Value);
        }
    }

    [Fact]
    public void OwnCache_Wins_InBothOrders() => Assert.All(
        InBothOrders(static silo => silo.Configure<GrainDirectoryOptions>(static cache => cache.CacheSize = 7)),
        static silo => Assert.Equal(7, Get<GrainDirectoryOptions>(silo).CacheSize));

    [Fact]
    [Experimental("ORLEANSEXP002")]
    public void OwnPlacement_Wins_InBothOrders_ButNotOverTheSingleCall()
    {
        Action<ISiloBuilder>[] own =
        [
            static silo => silo.Services.AddSingleton<PlacementStrategy, RandomPlacement>(),
            static silo => silo.Services.AddSingleton<PlacementStrategy, ResourceOptimizedPlacement>(),
            static silo => silo.Services.AddSingleton<IPlacementStrategyResolver, OwnResolver>(),
            static silo => silo.AddActivationRebalancer(),
            static silo => silo.AddActivationRepartitioner(),
        ];
        Assert.All(own.SelectMany(InBothOrders), static silo => Assert.Equal(Parts[1..], PartsOf(silo)));
        Assert.All(InBothOrders(silo => own[0](silo.UseQuorleansPlacement())), static silo => Assert.Equal(Parts, PartsOf(silo)));
    }

    [Fact]
    public void SecondCall_WithOtherParts_IsRefused()
    {
        ClusterException error = Assert.Throws<ClusterException>(static () => Build(static silo => silo
            .UseQuorleansDefaults(QuorleansDefaults.V0_11).UseQuorleansDefaults(QuorleansDefaults.V0_11 with { LoadShedding = false })));
        Assert.Contains("Keep only one call", error.Message, StringComparison.Ordinal);
    }

    private static IEnumerable<ServiceProvider> InBothOrders(Action<ISiloBuilder> own)
    {
        using (ServiceProvider after = Build(silo => own(silo.UseQuorleans().UseQuorleansDefaults(QuorleansDefaults.V0_11))))
            yield return after;
        using ServiceProvider before = Build(silo =>
        {
            own(silo);
            silo.UseQuorleansDefaults(QuorleansDefaults.V0_11).UseQuorleans();
        });
        yield return before;
    }

    private static ServiceProvider Build(Action<ISiloBuilder> configure, string environment = "Production") =>
        Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = environment }).UseOrleans(configure).Services.BuildServiceProvider();

    private static IEnumerable<string> PartsOf(ServiceProvider silo)
    {
        IServiceProviderIsService services = silo.GetRequiredService<IServiceProviderIsService>();
        Dictionary<string, string> properties = [];
        foreach (IGrainPropertiesProvider provider in silo.GetServices<IGrainPropertiesProvider>())
            provider.Populate(typeof(StoredGrain), GrainType.Create("stored"), properties);

        // On a machine with 10 GB, the cache has Orleans' own size.
        bool[] has =
        [
            properties.ContainsKey("quorleans-beside-data"), services.IsService(typeof(LoadShedder)),
            services.IsService(typeof(WriteLimiter)), silo.GetServices<IConfigureOptions<GrainDirectoryOptions>>().Any(),
            services.IsService(typeof(BusySilos)),
        ];
        return Parts.Where((_, i) => has[i]);
    }

    private static string DescribeDetection(ServiceProvider silo)
    {
        ClusterMembershipOptions it = Get<ClusterMembershipOptions>(silo);
        FormattableString[] facts =
        [
            $"{it.ProbeTimeout.TotalSeconds} s, from {it.MinProbeTimeout.TotalSeconds} to {it.MaxProbeTimeout.TotalSeconds}",
            $"{it.NumMissedProbesLimit} missed, {it.NumVotesForDeathDeclaration} votes",
            $"table {it.TableRefreshTimeout.TotalSeconds} s, alive {it.IAmAliveTablePublishTimeout.TotalSeconds} s",
            $"reconnects after {Get<ConnectionOptions>(silo).ConnectionRetryDelay.TotalMilliseconds} ms",
        ];
        return string.Join("; ", facts.Select(FormattableString.Invariant));
    }

    private static T Get<T>(ServiceProvider silo)
        where T : class => silo.GetRequiredService<IOptions<T>>().Value;

    private sealed class StoredGrain : Grain<List<int>>;

    private sealed class OwnResolver : IPlacementStrategyResolver
    {
        public bool TryResolvePlacementStrategy(
            GrainType grainType, GrainProperties? properties, [NotNullWhen(true)] out PlacementStrategy? result)
        {
            result = null;
            return false;
        }
    }
}
