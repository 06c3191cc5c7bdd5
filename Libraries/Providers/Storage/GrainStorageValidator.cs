using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Providers;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Migration;

namespace Quorleans.Providers.Storage;

/// <summary>Checks a grain storage provider before the silo starts.</summary>
internal sealed class GrainStorageValidator(IServiceProvider services, IOptionsMonitor<QuorleansGrainStorageOptions> options, string name) : IConfigurationValidator
{
    /// <inheritdoc/>
    public void ValidateConfiguration() => Validate(options.Get(name));

    /// <summary>Checks given options.</summary>
    public void Validate(QuorleansGrainStorageOptions found)
    {
        string provider = $"The grain storage provider '{name}'";
        services.RequireClerk(found.ClerkKey, provider);
        if (found.MaxStateBytes < 1)
            throw new OrleansConfigurationException($"{provider} has {nameof(found.MaxStateBytes)} = {found.MaxStateBytes}. It must be at least 1.");
        if (found.KeyPrefix is null)
            throw new OrleansConfigurationException($"{provider} has {nameof(found.KeyPrefix)} = null. Use an empty text for no prefix.");
        if ((ExpiryRules.Problem(found) ?? OldProvider.Problem(services, name, found)) is { } problem)
            throw new OrleansConfigurationException($"{provider} has {problem}");
        if (FindNeighbour(found) is { } other)
        {
            throw new OrleansConfigurationException($"{provider} has the same KeyPrefix as '{other}', so the expiry of each covers the "
                + "states of both. But they differ in ExpireAfter, ExpireAfterByGrainType or MigrateFrom. Give one of them its own "
                + "KeyPrefix, give both the same rules, or use only ExpireAfterByGrainType and name each type in one provider.");
        }
    }

    // A key does not name its provider, so expiry covers all states with the same prefix.
    private string? FindNeighbour(QuorleansGrainStorageOptions own) =>
        services.GetServices<IndexedProvider>().Select(static provider => provider.Name).FirstOrDefault(other =>
            other != ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME && options.Get(other) is var theirs
            && own.SharesStatesWith(theirs) && ExpiryRules.Contradict(own, theirs));
}
