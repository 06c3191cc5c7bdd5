using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Quorleans.Hosting;
using Quorleans.Providers;
using Quorleans.Tests.Shared;

namespace Quorleans.Manual.Tests;

/// <summary>Gives each JSON example of the manual to the code that reads such a file.</summary>
public sealed class SettingsTests
{
    public static TheoryData<string> Pages => Page.With("json");

    [Theory, Slow]
    [MemberData(nameof(Pages))]
    public async Task Examples_AreAccepted(string page)
    {
        foreach (Example example in Page.Examples(page, "json"))
        {
            if (example.Text.Contains("\"Orleans\"", StringComparison.Ordinal)) Bind(example.Text);
            else if (example.Text.Contains("\"nodes\"", StringComparison.Ordinal))
                ClusterConfigurationFile.Parse(Encoding.UTF8.GetBytes(example.Text), page);
            else if (example.Text.Contains("\"export\"", StringComparison.Ordinal)) await ImportAsync(example.Text);
            else JsonDocument.Parse(example.Text).Dispose();
        }
    }

    [Theory]
    [InlineData("""{ "Orleans": { "Quorleans": { "Jion": "shop-1" } } }""", "Jion")]
    [InlineData("""{ "Orleans": { "Reminders": { "ProviderType": "Quorum" } } }""", "Quorum")]
    [InlineData("""{ "Orleans": { "Streaming": { "shop": { "ProviderType": "Quorleans", "Retention": "1" } } } }""", "Retention")]
    public void WrongSettings_AreReported(string json, string name) =>
        Assert.Contains(name, Assert.ThrowsAny<Exception>(() => Bind(json)).ToString(), StringComparison.Ordinal);

    // The host is never started, so it calls none of the hosts that the settings name.
    private static void Bind(string json)
    {
        using TestDirectory folder = TestDirectory.OnDisk();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ContentRootPath = folder.Path });
        builder.Configuration.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(json)));
        builder.UseOrleans(silo => silo.UseQuorleans());
        using ServiceProvider services = builder.Services.BuildServiceProvider();
        Assert.NotNull(services.GetRequiredService<IOptions<QuorleansOptions>>().Value);

        // Providers only log unknown options.
        IConfigurationSection orleans = builder.Configuration.GetSection("Orleans");
        Check<QuorleansGrainStorageOptions>(orleans.GetSection("GrainStorage").GetChildren());
        Check<QuorleansStreamOptions>(orleans.GetSection("Streaming").GetChildren());
        Check<QuorleansReminderOptions>([orleans.GetSection("Reminders")]);
    }

    private static void Check<TOptions>(IEnumerable<IConfigurationSection> providers)
    {
        foreach (IConfigurationSection provider in providers.Where(static provider => provider["ProviderType"] == "Quorleans"))
        {
            var options = provider.AsEnumerable(makePathsRelative: true)
                .Where(static option => option.Key is not ("ProviderType" or "ServiceKey" or "SerializerKey"));
            new ConfigurationBuilder().AddInMemoryCollection(options).Build()
                .Get<TOptions>(static binder => binder.ErrorOnUnknownConfiguration = true);
        }
    }

    private static async Task ImportAsync(string lines)
    {
        await using Terminal terminal = new(nodes: 1);
        await File.WriteAllTextAsync("example.jsonl", lines, TestContext.Current.CancellationToken);
        await terminal.SucceedAsync("grains import example.jsonl");
    }
}
