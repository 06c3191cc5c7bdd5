using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Orleans;
using Microsoft.Extensions.Configuration;
using Quorleans.Aspire.Hosting;

namespace Aspire.Hosting;

/// <summary>Lets an Orleans service keep its data on the disks of its own replicas. See <c>docs/aspire.md</c>.</summary>
public static class QuorleansOrleansExtensions
{
    private const int SecretLength = 44;

    /// <summary>
    /// Uses Quorleans for clustering, and for reminders and the storages <c>Default</c> and <c>PubSubStore</c> unless they are set. The
    /// service's name becomes its <c>ServiceId</c> and <c>ClusterId</c> unless they are set. Call it before <c>WithReference</c>.
    /// </summary>
    /// <exception cref="InvalidOperationException">The service has a clustering provider already, or a setting is wrong.</exception>
    /// <remarks>
    /// The AppHost's start fails with <see cref="DistributedApplicationException"/> if another AppHost uses the data, or if a container
    /// references the service. Publishing fails unless <see cref="QuorleansHostOptions.PublishedNodes"/> is set.
    /// </remarks>
    public static OrleansService WithQuorleans(this OrleansService orleans, Action<QuorleansHostOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(orleans);
        if (orleans.Clustering is not null)
        {
            throw new InvalidOperationException($"The Orleans service '{orleans.Name}' has a clustering provider already. Quorleans brings "
                + "its own: remove the other one, and call WithQuorleans once.");
        }

        IDistributedApplicationBuilder builder = orleans.Builder;
        QuorleansHostOptions options = new();
        builder.Configuration.GetSection($"Quorleans:{orleans.Name}")
            .Bind(options, static binder => binder.ErrorOnUnknownConfiguration = true);
        configure?.Invoke(options);
        if (string.IsNullOrEmpty(options.SecretFile))
        {
            options.Secret ??= builder.AddParameter(
                $"{orleans.Name}-secret", new GenerateParameterDefault { MinLength = SecretLength, Special = false }, secret: true,
                persist: true);
        }
        else if (options.Secret is not null)
        {
            throw new InvalidOperationException($"The Orleans service '{orleans.Name}' has both Secret and SecretFile; set one of them.");
        }
        else if (builder.ExecutionContext.IsRunMode)
        {
            options.SecretFile = Path.GetFullPath(options.SecretFile, builder.AppHostDirectory);
        }

        if (builder.ExecutionContext.IsRunMode && options.Archive is { Length: > 0 } folder
            && !folder.Contains("://", StringComparison.Ordinal))
            options.Archive = Path.GetFullPath(folder, builder.AppHostDirectory);
        StoreClustering store = new(orleans, options);
        builder.Eventing.Subscribe<BeforeStartEvent>(store.ConfigureAsync);
        orleans.Clustering = store;
        orleans.Reminders ??= new StoreProvider();
        orleans.GrainStorage.TryAdd("Default", new StoreProvider());
        // Applications often use a stream once. Its cleared record would stay forever.
        orleans.GrainStorage.TryAdd("PubSubStore", new StoreProvider(("DeleteStateOnClear", "true")));
        return orleans;
    }

    /// <summary>Adds a further grain storage provider. Call it after <see cref="WithQuorleans"/>.</summary>
    /// <param name="name">The provider's name, as in <c>[PersistentState("cart", "NAME")]</c>.</param>
    /// <exception cref="InvalidOperationException"><see cref="WithQuorleans"/> was not called.</exception>
    public static OrleansService WithQuorleansGrainStorage(this OrleansService orleans, string name) =>
        RequireStore(orleans, name).WithGrainStorage(name, new StoreProvider());

    /// <summary>Adds a provider of durable streams to silos and clients. Call it after <see cref="WithQuorleans"/>.</summary>
    /// <param name="name">The provider's name, as in <c>GetStreamProvider("NAME")</c>.</param>
    /// <exception cref="InvalidOperationException"><see cref="WithQuorleans"/> was not called.</exception>
    public static OrleansService WithQuorleansStreams(this OrleansService orleans, string name) =>
        RequireStore(orleans, name).WithStreaming(name, new StoreProvider());

    private static OrleansService RequireStore(OrleansService orleans, string name)
    {
        ArgumentNullException.ThrowIfNull(orleans);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        return orleans.Clustering is StoreClustering
            ? orleans
            : throw new InvalidOperationException($"The provider '{name}' needs a store. Call WithQuorleans on '{orleans.Name}' first.");
    }
}
