using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Orleans;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Tests.Shared;

namespace Quorleans.Aspire.Tests;

/// <summary>The settings of silos and clients, without starting them.</summary>
public sealed class SettingsTests : IDisposable
{
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task SilosAndClients_GetTheProviders_OneSecret_AndStableIds()
    {
        (Dictionary<string, string?> silo, Dictionary<string, string?> client) = await ReadAsync(orleans => orleans
            .WithQuorleans(options => options.DataDirectory = _folder.Path).WithQuorleansStreams("a").WithQuorleansGrainStorage("b"));
        string[] providers =
            ["Clustering", "Streaming:a", "Reminders", "GrainStorage:Default", "GrainStorage:PubSubStore", "GrainStorage:b"];
        Assert.All(providers, provider => Assert.Equal("Quorleans", silo[$"Orleans:{provider}:ProviderType"]));
        Assert.All(providers[..2], provider => Assert.Equal("Quorleans", client[$"Orleans:{provider}:ProviderType"]));
        Assert.DoesNotContain(silo.Keys, static name => name.EndsWith("ServiceKey", StringComparison.Ordinal));
        Assert.All([silo, client], static one => Assert.Equal(("shop", "shop"), (one["Orleans:ServiceId"], one["Orleans:ClusterId"])));
        Assert.InRange(silo["Orleans:Quorleans:Secret"]!.Length, 43, 100);
        Assert.Equal(silo["Orleans:Quorleans:Secret"], client["Orleans:Quorleans:Secret"]);
        Assert.Equal(_folder.Path, silo["Orleans:Quorleans:DataDirectory"]);
        Assert.Equal($"127.0.0.1:{silo["Orleans:Quorleans:Port"]}", client["Orleans:Quorleans:Join"]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ASecretFile_ReplacesTheGeneratedSecret(bool publishes)
    {
        (Dictionary<string, string?> silo, Dictionary<string, string?> client) = await ReadAsync(
            orleans => orleans.WithQuorleans(options =>
            {
                (options.DataDirectory, options.SecretFile) = (_folder.Path, "shop.secret");
                options.PublishedNodes.Add("shop-0.shop");
            }),
            publishes);
        string expected = publishes ? "shop.secret" : Path.Combine(_folder.Path, "shop.secret");
        Assert.All([silo, client], one => Assert.Equal(
            (expected, false), (one["Orleans:Quorleans:SecretFile"], one.ContainsKey("Orleans:Quorleans:Secret"))));
    }

    [Theory]
    [InlineData("s3://bucket/shop")]
    [InlineData("archive")]
    public async Task Archive_AndItsKey_ReachOnlyTheSilos(string place)
    {
        (Dictionary<string, string?> silo, Dictionary<string, string?> client) = await ReadAsync(orleans => orleans.WithQuorleans(options =>
            (options.DataDirectory, options.Archive, options.ArchiveKey) =
                (_folder.Path, place, orleans.Builder.AddParameter("key", "k"))));
        Assert.Equal(place == "archive" ? Path.Combine(_folder.Path, place) : place, silo["Orleans:Quorleans:Archive"]);
        Assert.Equal("k", silo["Orleans:Quorleans:ArchiveKey"]);
        Assert.DoesNotContain(client.Keys, static name => name.Contains("Archive", StringComparison.Ordinal));
    }

    [Fact]
    public async Task OwnServiceIdAndProviders_Stay()
    {
        (Dictionary<string, string?> silo, _) = await ReadAsync(orleans =>
            orleans.WithServiceId("own").WithMemoryReminders().WithQuorleans(options => options.DataDirectory = _folder.Path));
        Assert.Equal(("own", "Memory"), (silo["Orleans:ServiceId"], silo["Orleans:Reminders:ProviderType"]));
    }

    [Fact]
    public async Task Publishing_IsRefused_UntilTheNodesWithDisksAreNamed()
    {
        DistributedApplicationException refusal = await Assert.ThrowsAsync<DistributedApplicationException>(
            () => ReadAsync(static orleans => orleans.WithQuorleans(), publishes: true));
        Assert.Contains("a disk of its own", refusal.Message, StringComparison.Ordinal);
        (Dictionary<string, string?> silo, Dictionary<string, string?> client) = await ReadAsync(
            static orleans => orleans.WithQuorleans(static options => options.PublishedNodes.Add("shop-0.shop")), publishes: true);
        Assert.All([silo, client], static one => Assert.Equal("shop-0.shop", one["Orleans:Quorleans:Nodes:0"]));
        Assert.Equal("/data", silo["Orleans:Quorleans:DataDirectory"]);
        Assert.DoesNotContain("Orleans:Endpoints:AdvertisedIPAddress", silo.Keys);
    }

    [Fact]
    public async Task OtherClustering_OrProvidersWithoutAStore_AreRefused()
    {
        await Assert.ThrowsAsync<InvalidOperationException>(
            () => ReadAsync(static orleans => orleans.WithDevelopmentClustering().WithQuorleans()));
        await Assert.ThrowsAsync<InvalidOperationException>(
            () => ReadAsync(static orleans => orleans.WithDevelopmentClustering().WithQuorleansStreams("a")));
    }

    private async Task<(Dictionary<string, string?> Silo, Dictionary<string, string?> Client)> ReadAsync(
        Func<OrleansService, OrleansService> configure, bool publishes = false)
    {
        IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(new DistributedApplicationOptions
        {
            Args = [$"AppHost:Operation={(publishes ? "publish" : "run")}", $"Aspire:Store:Path={_folder.Path}"],
            DisableDashboard = true, ProjectDirectory = _folder.Path,
        });
        OrleansService orleans = configure(builder.AddOrleans("shop"));
        IResource silo = builder.AddResource(new Process("silo")).WithReference(orleans).Resource;
        IResource client = builder.AddResource(new Process("client")).WithReference(orleans.AsClient()).Resource;
        await using DistributedApplication app = builder.Build();
        BeforeStartEvent start = new(app.Services, app.Services.GetRequiredService<DistributedApplicationModel>());
        await builder.Eventing.PublishAsync(start, TestContext.Current.CancellationToken);
        DistributedApplicationExecutionContext mode = builder.ExecutionContext;
        return (await AppModel.ReadSettingsAsync(silo, mode), await AppModel.ReadSettingsAsync(client, mode));
    }
}

/// <summary>A resource that the AppHost configures, but does not start.</summary>
internal sealed class Process(string name) : Resource(name), IResourceWithEnvironment, IResourceWithEndpoints;
