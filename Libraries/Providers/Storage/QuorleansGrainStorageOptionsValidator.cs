using Microsoft.Extensions.DependencyInjection;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers;

/// <summary>Checks the options of a <see cref="QuorleansGrainStorageProvider"/>, for libraries that ask for a validator.</summary>
/// <param name="name">The provider's name.</param>
/// <param name="services">The silo's services.</param>
public sealed class QuorleansGrainStorageOptionsValidator(QuorleansGrainStorageOptions options, string name, IServiceProvider services)
    : IConfigurationValidator
{
    /// <summary>Checks the options.</summary>
    /// <exception cref="OrleansConfigurationException">An option is invalid.</exception>
    public void ValidateConfiguration()
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (services.GetService<CreatedProviders>() is null)
        {
            throw new OrleansConfigurationException(
                $"The grain storage provider '{name}' needs the services of a registered one. Call AddQuorleansGrainStorage on the silo.");
        }

        ActivatorUtilities.CreateInstance<GrainStorageValidator>(services, name).Validate(options);
    }
}
