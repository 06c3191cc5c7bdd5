using Microsoft.Extensions.Options;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.Migration;

namespace Quorleans.Providers.Storage;

/// <summary>Checks a grain storage provider before the silo starts.</summary>
internal sealed class GrainStorageValidator(IServiceProvider services, IOptionsMonitor<QuorleansGrainStorageOptions> options, string name) : IConfigurationValidator
{
    /// <inheritdoc/>
    public void ValidateConfiguration()
    {
        string provider = $"The grain storage provider '{name}'";
        QuorleansGrainStorageOptions found = options.Get(name);
        services.RequireClerk(found.ClerkKey, provider);
        if (found.MaxStateBytes < 1)
            throw new OrleansConfigurationException($"{provider} has {nameof(found.MaxStateBytes)} = {found.MaxStateBytes}. It must be at least 1.");
        if (found.KeyPrefix is null)
            throw new OrleansConfigurationException($"{provider} has {nameof(found.KeyPrefix)} = null. Use an empty text for no prefix.");
        if ((ExpiryRules.Problem(found) ?? OldProvider.Problem(services, name)) is { } problem)
            throw new OrleansConfigurationException($"{provider} has {problem}");
    }
}
