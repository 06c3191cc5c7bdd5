using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers;

/// <summary>A grain storage provider that is created while the silo runs, such as one for each tenant. Thread-safe.</summary>
/// <remarks>
/// It has the indexes of the registered providers with the same <see cref="QuorleansGrainStorageOptions.KeyPrefix"/>. Its background work,
/// such as expiry, runs until it is disposed or the silo stops.
/// </remarks>
public sealed class QuorleansGrainStorageProvider : IGrainStorage, IDisposable
{
    private readonly IGrainStorage _storage;
    private readonly IDisposable _upkeep;

    /// <summary>Creates a provider. The silo must have called <c>UseQuorleans</c> or <c>AddQuorleansGrainStorage</c>.</summary>
    /// <param name="name">Its name in messages. The name separates no states; the option <c>KeyPrefix</c> does.</param>
    /// <param name="options">Its options, which are copied. The silo's default serializer counts as none, because libraries set it.</param>
    /// <param name="services">The silo's services.</param>
    /// <exception cref="OrleansConfigurationException">An option is invalid, or the silo has 10,000 such providers.</exception>
    public QuorleansGrainStorageProvider(string name, QuorleansGrainStorageOptions options, IServiceProvider services)
    {
        new QuorleansGrainStorageOptionsValidator(options, name, services).ValidateConfiguration();
        (_storage, _upkeep) = services.GetRequiredService<CreatedProviders>().Add(name, options.Copy());
    }

    /// <inheritdoc/>
    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        _storage.ReadStateAsync(stateName, grainId, grainState);

    /// <inheritdoc/>
    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        _storage.WriteStateAsync(stateName, grainId, grainState);

    /// <inheritdoc/>
    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        _storage.ClearStateAsync(stateName, grainId, grainState);

    /// <inheritdoc/>
    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken) =>
        _storage.ReadStateAsync(stateName, grainId, grainState, cancellationToken);

    /// <inheritdoc/>
    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken) =>
        _storage.WriteStateAsync(stateName, grainId, grainState, cancellationToken);

    /// <inheritdoc/>
    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken) =>
        _storage.ClearStateAsync(stateName, grainId, grainState, cancellationToken);

    /// <summary>Ends the provider's background work in this silo. Its states stay.</summary>
    public void Dispose() => _upkeep.Dispose();
}
