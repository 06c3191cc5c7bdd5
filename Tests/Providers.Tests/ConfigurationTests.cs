using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers.Reminders;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Tests;

/// <summary>Providers that appsettings.json selects, and what their validators say.</summary>
public sealed class ConfigurationTests
{
    private const string Settings = """
        { "Orleans": {
            "GrainStorage": {
                "Default": { "ProviderType": "Quorleans" },
                "Carts": { "ProviderType": "Quorleans", "DeleteStateOnClear": true, "KeyPrefix": "carts", "MaxStateBytes": 1000, "ServiceKey": "other", "SerializerKey": "fast" } },
            "Reminders": { "ProviderType": "Quorleans", "KeyPrefix": "shop" } } }
        """;

    [Fact]
    public void Silo_WithSettingsAlone_HasTheProviders()
    {
        using IHost host = BuildSilo(Settings, static services =>
        {
            services.AddQuorleansClerk();
            services.AddKeyedSingleton("other", static (provider, _) => provider.GetRequiredService<IClerk>());
            services.AddKeyedSingleton<IGrainStorageSerializer, OrleansGrainStorageSerializer>("fast");
        });
        Assert.IsType<QuorleansGrainStorage>(host.Services.GetRequiredService<IGrainStorage>());
        Assert.IsType<QuorleansGrainStorage>(host.Services.GetRequiredKeyedService<IGrainStorage>("Carts"));
        Assert.IsType<QuorleansReminderTable>(host.Services.GetRequiredService<IReminderTable>());
        QuorleansGrainStorageOptions carts = host.Services.GetRequiredService<IOptionsMonitor<QuorleansGrainStorageOptions>>().Get("Carts");
        Assert.Equal((true, "carts", 1000, "other"), (carts.DeleteStateOnClear, carts.KeyPrefix, carts.MaxStateBytes, carts.ClerkKey));
        Assert.IsType<OrleansGrainStorageSerializer>(carts.GrainStorageSerializer);
        Assert.Equal("shop", host.Services.GetRequiredService<IOptions<QuorleansReminderOptions>>().Value.KeyPrefix);
        Validate(host);
    }

    [Fact]
    public void Client_WithTheSilosSettings_Starts()
    {
        HostApplicationBuilder builder = NewBuilder(Settings);
        builder.UseOrleansClient(static client => client.UseLocalhostClustering());
        using IHost host = builder.Build();
        Assert.NotNull(host.Services.GetRequiredService<IClusterClient>());
    }

    [Fact]
    public void Validators_WithoutAClerk_SayWhatIsMissing()
    {
        using IHost host = BuildSilo(Settings, static services => services.AddKeyedSingleton<IGrainStorageSerializer, OrleansGrainStorageSerializer>("fast"));
        string[] problems = [.. Validators(host).Select(static validator => Assert.Throws<OrleansConfigurationException>(validator.ValidateConfiguration).Message)];
        Assert.Equal(3, problems.Length);
        Assert.Equal(2, problems.Count(static problem => problem.Contains("UseQuorleans,", StringComparison.Ordinal) && problem.Contains("AddQuorleansClerk(", StringComparison.Ordinal)));
        Assert.Single(problems, static problem => problem.Contains("'Carts'", StringComparison.Ordinal) && problem.Contains("'other'", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("MaxStateBytes", "0")]
    [InlineData("ConnectionString", "localhost:30001")]
    [InlineData("ConnectionName", "store")]
    [InlineData("ExpireAfter", "24:00:00")]
    [InlineData("ExpireAfterByGrainType:session", "3600")]
    public void Validators_NameTheSettingThatIsWrong(string setting, string value)
    {
        using IHost host = BuildSilo(
            $$"""{ "Orleans": { "GrainStorage": { "Default": { "ProviderType": "Quorleans", "{{setting}}": "{{value}}" } } } }""", static services => services.AddQuorleansClerk());
        Assert.Contains(setting, Assert.Throws<OrleansConfigurationException>(() => Validate(host)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(4 << 20, 1 << 20)]
    [InlineData(64 << 10, 64 << 10)]
    public void StorageInASecondStore_WritesNoValuesThatOnlyTheFirstAccepts(int first, int second)
    {
        using IHost host = BuildSilo("{}", services => services.AddQuorleansClerk(clerk => clerk.Limits = clerk.Limits with { MaxValueBytes = first }));
        Assert.Equal((first, second), (host.Services.GetLimits(null).MaxValueBytes, host.Services.GetLimits("other").MaxValueBytes));
    }

    private static IHost BuildSilo(string settings, Action<IServiceCollection> configure)
    {
        HostApplicationBuilder builder = NewBuilder(settings);
        builder.UseOrleans(static silo => silo.UseLocalhostClustering());
        configure(builder.Services);
        return builder.Build();
    }

    private static HostApplicationBuilder NewBuilder(string settings)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddJsonStream(new MemoryStream(System.Text.Encoding.UTF8.GetBytes(settings)));
        return builder;
    }

    private static void Validate(IHost host)
    {
        foreach (IConfigurationValidator validator in Validators(host)) validator.ValidateConfiguration();
    }

    private static IEnumerable<IConfigurationValidator> Validators(IHost host) =>
        host.Services.GetServices<IConfigurationValidator>().Where(static validator => validator is GrainStorageValidator or ReminderValidator);
}
