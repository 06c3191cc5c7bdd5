using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Providers;
using Orleans.Storage;
using Orleans.Streams;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Configuration;

/// <summary>Names the grain storages and the reminder table of a silo that keep their data only in memory.</summary>
/// <remarks>
/// Code, configuration and libraries all add providers, and the last registration wins. So only the resolved service shows which one is
/// in effect. Applications also use such providers on purpose, so the silo starts all the same.
/// </remarks>
/// <param name="services">The silo's services.</param>
/// <param name="registered">Their registrations, which have the providers' names.</param>
internal sealed partial class MemoryProviders(IServiceProvider services, IServiceCollection registered)
    : ILifecycleParticipant<ISiloLifecycle>
{
    private const string Default = ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME;
    private const string Subscriptions = ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME;

    // Quorleans does not depend on the package with the storage, and the table is internal.
    private const string Storage = "Orleans.Storage.MemoryGrainStorage", StorageOptions = "Orleans.Configuration.MemoryGrainStorageOptions";
    private const string ReminderTable = "Orleans.Runtime.ReminderService.InMemoryReminderTable";

    /// <summary>The remedies, by their problems. A problem is a clause without a capital and a full stop.</summary>
    public Dictionary<string, string> Findings => field ??= new([.. FindStorages(), .. FindReminders()]);

    /// <summary>Adds the check to a host, once.</summary>
    public static void Add(IServiceCollection services)
    {
        services.TryAddSingleton(provider => new MemoryProviders(provider, services));
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, MemoryProviders>(
            static provider => provider.GetRequiredService<MemoryProviders>()));
    }

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(MemoryProviders), ServiceLifecycleStage.ApplicationServices, _ =>
        {
            ILogger logger = services.GetRequiredService<ILogger<MemoryProviders>>();
            foreach ((string problem, string remedy) in Findings) LogInMemory(logger, problem, remedy);
            return Task.CompletedTask;
        });

    private IEnumerable<KeyValuePair<string, string>> FindStorages()
    {
        // A silo that has never added a memory storage creates no provider for this check.
        if (!registered.Any(static one => one.ServiceType.GenericTypeArguments is [{ FullName: StorageOptions }])) yield break;
        string[] storages = NamesOf<IGrainStorage>();
        string[] inMemory = Array.FindAll(storages, IsInMemory);
        var options = services.GetRequiredService<IOptionsMonitor<QuorleansGrainStorageOptions>>();
        ILookup<string?, string> migrations = NamesOf<RegisteredStorage>().Except(inMemory).ToLookup(name => options.Get(name).MigrateFrom);

        // Orleans keeps subscriptions in the storage with the stream provider's name, or else in PubSubStore.
        ILookup<string, string> streams = NamesOf<IStreamProvider>().Where(StoresSubscriptions)
            .ToLookup(name => storages.Contains(name) ? name : Subscriptions);
        foreach (string name in inMemory)
        {
            string subject = $"the grain storage '{name}' is in memory";
            if (streams.Contains(name))
            {
                yield return new($"{subject}, so a restart loses the explicit subscriptions of {Quote(streams[name])}, and their grains "
                    + "miss later events", Replace(name));
            }
            else if (migrations.Contains(name) && !IsDeclared(name))
            {
                yield return new($"{subject}, and is the source of MigrateFrom for {Quote(migrations[name])}, so a restart loses the "
                    + "states that are not copied yet", $"When all are copied, remove MigrateFrom and {LineOf(name)}.");
            }
            else if (name != Subscriptions || IsDeclared(name))
            {
                yield return new($"{subject}, so a restart loses its states", Replace(name));
            }
        }

        static string Quote(IEnumerable<string> names) => string.Join(", ", names.Select(static name => $"'{name}'"));
    }

    private IEnumerable<KeyValuePair<string, string>> FindReminders()
    {
        if (!registered.Any(static one => one.ServiceType.FullName == ReminderTable)) yield break;
        if (services.GetService<IReminderTable>()?.GetType().FullName != ReminderTable) yield break;
        string line = DescribeSection("Orleans:Reminders") ?? "UseInMemoryReminderService()";
        string remedy = Replace(line, "UseQuorleansReminderService()");
        yield return new("the reminder table is in memory, so a restart loses the reminders", remedy);
    }

    private string[] NamesOf<TService>() =>
        [.. registered.Where(static one => one.ServiceType == typeof(TService)).Select(one => one.ServiceKey).OfType<string>().Distinct()];

    private bool IsInMemory(string name)
    {
        // A provider of Quorleans is created only at its first use.
        ServiceDescriptor last = registered.Last(one => one.ServiceType == typeof(IGrainStorage) && name.Equals(one.ServiceKey));
        if (last.KeyedImplementationFactory?.Method.Module == typeof(MemoryProviders).Module) return false;
        try
        {
            return services.GetKeyedService<IGrainStorage>(name)?.GetType().FullName == Storage;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // A provider that cannot be created must not stop a silo that never uses it. Its first use reports the error.
            return false;
        }
    }

    private bool StoresSubscriptions(string provider) =>
        services.GetRequiredService<IOptionsMonitor<StreamPubSubOptions>>().Get(provider).PubSubType != StreamPubSubType.ImplicitOnly;

    private bool IsDeclared(string name) => services.GetRequiredService<IOptions<GrainTypeOptions>>().Value.Classes
        .Where(static grain => !GrainClasses.IsOfOrleans(grain))
        .SelectMany(GrainClasses.DeclarationsOf).Any(state => state.Provider == name);

    private string Replace(string name) => Replace(LineOf(name), name switch
    {
        Default => "AddQuorleansGrainStorageAsDefault()",
        Subscriptions => $"AddQuorleansGrainStorage(\"{name}\", options => options.DeleteStateOnClear = true)",
        _ => $"AddQuorleansGrainStorage(\"{name}\")",
    });

    private static string Replace(string line, string call) =>
        $"To keep them, remove {line}, and call {call}. If a library adds that provider, make this call after the library's.";

    private string LineOf(string name) => DescribeSection($"Orleans:GrainStorage:{name}")
        ?? (name == Default ? "AddMemoryGrainStorageAsDefault()" : $"AddMemoryGrainStorage(\"{name}\")");

    private string? DescribeSection(string path) =>
        "Memory".Equals(services.GetService<IConfiguration>()?[$"{path}:ProviderType"], StringComparison.OrdinalIgnoreCase)
            ? $"the section {path} of the configuration"
            : null;

    [LoggerMessage(78, LogLevel.Warning, "Some data of this silo is not durable: {Problem}. {Remedy}")]
    private static partial void LogInMemory(ILogger logger, string problem, string remedy);
}
