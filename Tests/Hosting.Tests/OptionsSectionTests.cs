using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Quorleans.Clerk;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>The configuration takes effect in every kind of host, or the start says that it does not.</summary>
public sealed class OptionsSectionTests : IDisposable, ILoggerProvider, ILogger
{
    private const string Section = "Orleans:Quorleans:";
    private static readonly string[] TwoNodes = [Section + "Nodes:0=127.0.0.1:1", Section + "Nodes:1=127.0.0.1:2", Section + "Node=n1"];
    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private readonly ConcurrentQueue<string> _warnings = [];

    [Theory]
    [InlineData("AddOrleans")]
    [InlineData("AddOrleans, then UseOrleans")]
    [InlineData("AddOrleans, with the section bound in code")]
    [InlineData("AddOrleansClient")]
    [InlineData("AddOrleansClient, then UseOrleansClient")]
    [InlineData("UseOrleans")]
    public void Section_IsRead_InEveryKindOfHost(string kind)
    {
        using IHost host = Build(TwoNodes, builder =>
        {
            if (kind == "AddOrleans, then UseOrleans") builder.Services.AddOrleans(static _ => { });
            if (kind == "AddOrleansClient, then UseOrleansClient") builder.Services.AddOrleansClient(static _ => { });
            _ = kind switch
            {
                "AddOrleans" => builder.Services.AddOrleans(UseQuorleans),
                "AddOrleans, with the section bound in code" => builder.Services.AddOrleans(
                    silo => silo.UseQuorleans(options => builder.Configuration.GetSection(QuorleansOptions.Section).Bind(options))),
                "AddOrleansClient" => builder.Services.AddOrleansClient(Connect),
                "AddOrleansClient, then UseOrleansClient" => builder.UseOrleansClient(Connect).Services,
                _ => builder.UseOrleans(UseQuorleans).Services,
            };
        });
        Assert.Equal([1, 2], host.Services.GetRequiredService<SiloPlan>().Configuration.Nodes.Select(static node => node.Peer));
    }

    [Fact]
    public void Code_WinsOverTheSection_WithAddOrleans()
    {
        using IHost host = Build([.. TwoNodes, Section + "SpareThreads=3", Section + "Port=4"], static builder =>
            builder.Services.AddOrleans(static silo => silo.UseQuorleans(static options =>
            {
                options.Connect("127.0.0.1:3");
                options.Port = 5;
            })));
        QuorleansOptions options = host.Services.GetRequiredService<IOptions<QuorleansOptions>>().Value;
        Assert.Equal((0, 1, 3, 5), (options.Nodes.Count, options.Connection!.Gateways.Count, options.SpareThreads, options.Port));
    }

    [Theory]
    [InlineData("Orleans:Quorleans:Nodes=a,b,c")]
    [InlineData("Orleans:Quorleans:Connection:Gateways=a:1")]
    [InlineData("Orleans:Clustering:Nodes:0=a")]
    [InlineData("Orleans:Clustering:ConnectionString=a:1")]
    [InlineData("Quorleans:Nodes:0=a")]
    [InlineData("Quorleans:Join=a")]
    [InlineData("Orleans:Clustering:Join=a")]
    [InlineData("Orleans:Quorleans:Join:0=a")]
    public void Cluster_ThatIsNamedInAWayWithoutEffect_IsRefused(string setting)
    {
        using IHost host = Build([setting, "Orleans:Clustering:ProviderType=Quorleans"], static builder => builder.UseOrleans());
        ClusterException refusal = Assert.Throws<ClusterException>(() => Validate(host));
        Assert.StartsWith(setting.Split('=')[0].Replace(":0", "", StringComparison.Ordinal), refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("AddOrleans", "Orleans:GrainStorage:Default", "Orleans:Reminders", "Orleans:Clustering:Port")]
    [InlineData("UseOrleans", "Orleans:GrainStorage:Default:Prefix", "Orleans:Clustering:Port")]
    [InlineData("other clustering", "Orleans:GrainStorage:Default:Prefix", "Orleans:Quorleans")]
    public void Settings_WithoutEffect_AreLogged(string kind, params string[] expected)
    {
        string[] settings =
        [
            "Orleans:GrainStorage:Default:ProviderType=Quorleans", "Orleans:GrainStorage:Default:Prefix=a", Section + "SpareThreads=1",
            "Orleans:Reminders:ProviderType=Quorleans", "Orleans:Reminders:keyprefix=a",
        ];
        string[] clustering = kind == "other clustering" ? [] : ["Orleans:Clustering:ProviderType=Quorleans", "Orleans:Clustering:Port=1"];
        using IHost host = Build([.. settings, .. clustering], builder => _ = kind switch
        {
            "AddOrleans" => builder.Services.AddOrleans(UseQuorleans),
            "UseOrleans" => builder.UseOrleans(UseQuorleans).Services,
            _ => builder.UseOrleans(static silo => silo.UseLocalhostClustering()).Services.AddQuorleansClerk("127.0.0.1:1"),
        });
        Validate(host);
        Assert.Equal(expected.Order(), _warnings.Select(static warning => warning.Split(' ')[0]).Order());
    }

    [Fact, Slow]
    public async Task DataOfAVersionThatIgnoredTheSection_IsNotLeftBehindSilently()
    {
        using (IHost earlier = BuildSilo())
        {
            await earlier.StartAsync();
            await earlier.Services.GetRequiredService<IClerk>().PutAsync("a", "1");
            await earlier.StopAsync();
        }

        string former = Path.Combine(_folder.Path, "quorleans", "n1"), target = Path.Combine(_folder.Path, "volume", "n1");
        foreach (string setting in (string[])["Connection:Gateways:0=127.0.0.1:1", "DataDirectory=volume"])
        {
            using IHost refused = BuildSilo(Section + setting);
            ClusterException refusal = await Assert.ThrowsAsync<ClusterException>(() => refused.StartAsync().WaitAsync(Eventually.Timeout));
            Assert.StartsWith($"'{former}' has data", refusal.Message, StringComparison.Ordinal);
        }

        Directory.CreateDirectory(Path.GetDirectoryName(target)!);
        Directory.Move(former, target);
        using IHost host = BuildSilo(Section + "DataDirectory=volume");
        await host.StartAsync();
        Assert.Equal("1", await host.Services.GetRequiredService<IClerk>().GetStringAsync("a"));
        await host.StopAsync();
    }

    public void Dispose() => _folder.Dispose();

    ILogger ILoggerProvider.CreateLogger(string categoryName) => this;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => logLevel == LogLevel.Warning;

    void ILogger.Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (eventId.Id is 75 or 76) _warnings.Enqueue(formatter(state, exception));
    }

    private static void UseQuorleans(ISiloBuilder silo) => silo.UseQuorleans();

    private static void Connect(IClientBuilder client) => client.UseQuorleansClustering();

    private static void Validate(IHost host)
    {
        foreach (IConfigurationValidator validator in host.Services.GetServices<IConfigurationValidator>())
            if (validator.GetType().Namespace!.StartsWith("Quorleans", StringComparison.Ordinal)) validator.ValidateConfiguration();
    }

    private IHost BuildSilo(params string[] settings) => Build(settings, static builder => builder.Services.AddOrleans(static silo =>
    {
        int port = Ports.FindRun(2);
        silo.UseQuorleans().ConfigureEndpoints(System.Net.IPAddress.Loopback, port, port + 1);
    }));

    private IHost Build(string[] settings, Action<HostApplicationBuilder> configure)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ContentRootPath = _folder.Path, Args = settings });
        builder.Logging.AddProvider(this);
        configure(builder);
        return builder.Build();
    }
}
