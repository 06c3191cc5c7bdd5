using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Storage;
using Orleans.Streams;
using Quorleans.Providers.Configuration;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests;

/// <summary>The start and <c>doctor --production</c> name the providers in memory that are in effect, and no others.</summary>
public sealed class MemoryProviderTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void ProvidersInMemory_AreNamedWithTheirLines_BeforeAndAfterUseQuorleans(bool isFirst)
    {
        string[] found = Find(silo => isFirst ? AddAll(silo).UseQuorleans() : AddAll(silo.UseQuorleans()));
        Assert.Equal(4, found.Length);
        Assert.Single(found, Has("'Default' is in memory", "remove AddMemoryGrainStorageAsDefault()"));
        Assert.Single(found, Has("subscriptions of 'shop'", "remove AddMemoryGrainStorage(\"PubSubStore\")"));
        Assert.Single(found, Has("remove AddMemoryGrainStorage(\"drafts\")", "call AddQuorleansGrainStorage(\"drafts\")"));
        Assert.Single(found, Has("reminder table", "remove UseInMemoryReminderService()"));
    }

    [Fact]
    public void AdvisedCalls_EndTheWarnings_IfALibraryKeepsItsLines() => Assert.Empty(Find(static silo => AddAll(silo.UseQuorleans())
        .AddQuorleansGrainStorageAsDefault().AddQuorleansGrainStorage("PubSubStore").AddQuorleansGrainStorage("drafts")
        .UseQuorleansReminderService()));

    [Fact]
    public void ProvidersOfTheConfiguration_AreNamedWithTheirSections()
    {
        string[] found = Find(static silo => silo.UseQuorleans(), "Orleans:GrainStorage:Default", "Orleans:Reminders");
        Assert.Equal(2, found.Length);
        Assert.Single(found, Has("remove the section Orleans:GrainStorage:Default"));
        Assert.Single(found, Has("remove the section Orleans:Reminders"));
    }

    [Fact]
    public void StorageWithTheNameOfAStreamProvider_HasItsSubscriptions() => Assert.Contains(
        "'shop' is in memory, so a restart loses the explicit subscriptions of 'shop',",
        Assert.Single(Find(static silo => silo.UseQuorleans().AddQuorleansStreams("shop").AddQuorleansStreams("mail")
            .AddMemoryGrainStorage("shop"))), StringComparison.Ordinal);

    [Fact]
    public void PubSubStore_ThatNoStreamProviderUses_IsNotNamed() => Assert.Empty(Find(static silo => silo.UseQuorleans()
        .AddMemoryGrainStorage("PubSubStore").AddQuorleansStreams("shop").AddQuorleansGrainStorage("shop")
        .AddQuorleansStreams("mail", configureOrleans: static mail => mail.ConfigureStreamPubSub(StreamPubSubType.ImplicitOnly))));

    [Fact]
    public void SourceOfAMigration_IsNamedAsSuch() => Assert.Contains(
        "'old' is in memory, and is the source of MigrateFrom for 'Default'",
        Assert.Single(Find(static silo => silo.UseQuorleans().AddMemoryGrainStorage("old")
            .AddQuorleansGrainStorageAsDefault(static options => options.MigrateFrom = "old"))), StringComparison.Ordinal);

    [Fact]
    public void UnusedProvider_ThatCannotBeCreated_FailsNothing() => Assert.Single(Find(static silo => silo.UseQuorleans()
        .AddMemoryGrainStorage("drafts")
        .ConfigureServices(static all => all.AddKeyedSingleton<IGrainStorage>("broken", static (_, _) => throw new IOException()))));

    [Fact]
    [Slow]
    public async Task Start_Warns_AndDoctorAdvises()
    {
        await using ApplicationSilos silos = new(1);
        await silos.StartAsync(0, static _ => { }, static silo => AddAll(silo));
        Assert.Equal(4, silos.CountInLog("is in memory"));
        (int status, string output, _) = await InProcessCli.RunAsync(["doctor", "--production", "--gateway", silos.Gateway]);
        Assert.True(status == 1, output);
        Assert.Matches(
            """(?s)advice +On n1, the grain storage 'PubSubStore' is in memory.*AddMemoryGrainStorage\("PubSubStore"\)""", output);
        Assert.Matches("advice +On n1, the reminder table is in memory", output);
    }

    private static ISiloBuilder AddAll(ISiloBuilder silo) => silo.AddQuorleansStreams("shop").AddMemoryGrainStorageAsDefault()
        .AddMemoryGrainStorage("PubSubStore").AddMemoryGrainStorage("drafts").UseInMemoryReminderService();

    private static Predicate<string> Has(params string[] parts) =>
        text => Array.TrueForAll(parts, part => text.Contains(part, StringComparison.Ordinal));

    private static string[] Find(Func<ISiloBuilder, ISiloBuilder> configure, params string[] sections)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddInMemoryCollection(
            sections.ToDictionary(static path => $"{path}:ProviderType", static string? (_) => "Memory"));
        using IHost host = builder.UseOrleans(silo => configure(silo)).Build();
        return [.. host.Services.GetRequiredService<MemoryProviders>().Findings.Select(static one => $"{one.Key}. {one.Value}")];
    }
}
