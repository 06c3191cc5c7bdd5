using System.Globalization;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Orleans;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Quorleans.Aspire.Hosting;

/// <summary>
/// Collects the silos and clients of an Orleans service, and gives them the store's settings when the AppHost starts. Only then are their
/// replicas and endpoints known. All silos get the same data directory, in which each replica claims a node by itself.
/// </summary>
/// <param name="orleans">The service.</param>
/// <param name="options">The options, with a secret or its file.</param>
internal sealed partial class StoreClustering(OrleansService orleans, QuorleansHostOptions options) : IProviderConfiguration
{
    private const string Section = "Orleans__Quorleans__";
    private readonly List<IResource> _resources = [];

    /// <inheritdoc/>
    public void ConfigureResource<T>(IResourceBuilder<T> resourceBuilder, string configSectionPath)
        where T : IResourceWithEnvironment
    {
        new StoreProvider().ConfigureResource(resourceBuilder, configSectionPath);
        if (options.Secret is { } secret) resourceBuilder.WithEnvironment(Section + "Secret", secret);
        else resourceBuilder.WithEnvironment(Section + "SecretFile", options.SecretFile);
        if (_resources.Contains(resourceBuilder.Resource)) return;
        _resources.Add(resourceBuilder.Resource);
        if (orleans.Builder.ExecutionContext.IsRunMode) ReadinessProbe.Register(orleans, resourceBuilder.Resource, options.HealthPath);
    }

    /// <summary>Completes the settings of all silos and clients.</summary>
    /// <exception cref="DistributedApplicationException">The store cannot run or be published like this.</exception>
    public async Task ConfigureAsync(BeforeStartEvent start, CancellationToken cancellationToken)
    {
        if (_resources.Count == 0) return;
        foreach (IResource resource in _resources) resource.Annotations.Add(new EnvironmentCallbackAnnotation(KeepIds));
        foreach (IResource silo in _resources.Where(IsSilo))
        {
            if (options.Archive is { } archive) Set(silo, Section + "Archive", archive);
            if (options.ArchiveKey is { } key) Set(silo, Section + "ArchiveKey", key.Resource);
        }

        if (orleans.Builder.ExecutionContext.IsPublishMode) Publish();
        else await RunAsync(start.Services.GetRequiredService<ILogger<StoreClustering>>(), cancellationToken).ConfigureAwait(false);
    }

    private static bool IsSilo(IResource resource) =>
        resource.Annotations.OfType<EndpointAnnotation>().Any(static endpoint => endpoint.Name == "orleans-silo");

    // AddProject and AddDotnetProject make resources of unrelated classes.
    private static bool IsProject(IResource resource) => resource.HasAnnotationOfType<IProjectMetadata>();

    // The application's own WithEnvironment has run before, and wins.
    private static void Set(IResource resource, string name, object value) => resource.Annotations.Add(
        new EnvironmentCallbackAnnotation(context => context.EnvironmentVariables.TryAdd(name, value)));

    // Aspire generates both ids, and keeps them only in the user secrets of one developer. Another ServiceId hides all states.
    private void KeepIds(EnvironmentCallbackContext context)
    {
        foreach ((string name, string suffix) in ((string, string)[])[("ServiceId", "service-id"), ("ClusterId", "cluster-id")])
        {
            bool isGenerated = context.EnvironmentVariables.GetValueOrDefault($"Orleans__{name}") is ParameterResource parameter
                && parameter.Name == $"{orleans.Name}-{suffix}" && !orleans.Builder.Resources.Contains(parameter);
            if (isGenerated) context.EnvironmentVariables[$"Orleans__{name}"] = orleans.Name;
        }
    }

    private void Publish()
    {
        if (options.PublishedNodes.Count == 0)
        {
            throw new DistributedApplicationException($"The Orleans service '{orleans.Name}' cannot be published: each replica needs a "
                + "stable name and a disk of its own that outlives it. Without them, replicas would lose their data or keep separate "
                + "stores. Azure Container Apps and App Service have neither, and Aspire's Kubernetes manifests give all pods one volume. "
                + "Use a StatefulSet with volumeClaimTemplates, and name its first three pods in the option "
                + $"{nameof(options.PublishedNodes)} of WithQuorleans.");
        }

        foreach (IResource resource in _resources)
        {
            foreach ((int index, string host) in options.PublishedNodes.Index())
                Set(resource, FormattableString.Invariant($"{Section}Nodes__{index}"), host);
            if (IsSilo(resource)) Set(resource, Section + "DataDirectory", options.PublishedDataDirectory);
        }
    }

    private async Task RunAsync(ILogger logger, CancellationToken cancellationToken)
    {
        if (_resources.Find(static resource => resource.IsContainer()) is { } container)
        {
            throw new DistributedApplicationException($"The container '{container.Name}' cannot use the Orleans service '{orleans.Name}', "
                + "because the store runs on this machine's loopback. Add it as a project or an executable.");
        }

        IResource[] silos = [.. _resources.Where(IsSilo)];
        string path = options.DataDirectory ?? Path.Combine(".quorleans", orleans.Name);
        LocalStore store = new(Path.GetFullPath(path, orleans.Builder.AppHostDirectory));
        await store.WaitUntilUnusedAsync(() => LogInUse(logger, store.Path), cancellationToken).ConfigureAwait(false);
        int replicas = silos.Sum(static silo => silo.GetReplicaCount()), nodes = store.CountNodes();
        if (nodes > replicas && Array.Find(silos, IsProject) is { } project)
        {
            SetReplicas(project, project.GetReplicaCount() + nodes - replicas);
            LogMoreReplicas(logger, store.Path, nodes, project.Name, project.GetReplicaCount());
        }

        int[] ports = store.ChoosePorts(options.Port, Math.Max(1, Math.Max(nodes, replicas)));
        foreach (IResource silo in silos)
        {
            Set(silo, Section + "DataDirectory", store.Path);
            Set(silo, Section + "Port", ports[0].ToString(CultureInfo.InvariantCulture));
            Set(silo, "Orleans__Endpoints__AdvertisedIPAddress", "127.0.0.1");
            ReadinessProbe.Attach(orleans, silo);
            LinkPages(silo);
        }

        string seeds = string.Join(',', ports.Select(static port => FormattableString.Invariant($"127.0.0.1:{port}")));
        foreach (IResource client in _resources.Except(silos)) Set(client, Section + "Join", seeds);
    }

    // The link to the dashboard has no login token, because every visitor of the silo's pages sees it.
    private void LinkPages(IResource silo)
    {
        if (ReadinessProbe.FindEndpoint(silo) is not { } web) return;
        silo.Annotations.Add(new ResourceUrlsCallbackAnnotation(context => context.Urls.AddRange(
            from page in options.Pages
            where !string.IsNullOrEmpty(page.Value)
            select new ResourceUrlAnnotation { DisplayText = page.Key, Url = page.Value, Endpoint = context.GetEndpoint(web.Name) })));
        if (orleans.Builder.Configuration["ASPNETCORE_URLS"]?.Split(';')[0] is { Length: > 0 } dashboard)
            Set(silo, "QUORLEANS_ASPIRE_DASHBOARD", dashboard);
    }

    // Aspire names the instances ahead of this event, and again if their list is missing.
    private static void SetReplicas(IResource project, int count)
    {
        IResourceAnnotation[] earlier =
            [.. project.Annotations.Where(static one => one is ReplicaAnnotation || one.GetType().Name == "DcpInstancesAnnotation")];
        foreach (IResourceAnnotation annotation in earlier) project.Annotations.Remove(annotation);
        project.Annotations.Add(new ReplicaAnnotation(count));
    }

    [LoggerMessage(240, LogLevel.Warning, "Processes of an earlier run still use '{Path}'. The start waits until they have ended.")]
    private static partial void LogInUse(ILogger logger, string path);

    [LoggerMessage(241, LogLevel.Warning, "The store in '{Path}' has {Nodes} nodes, and each needs a process. So '{Project}' runs with "
        + "{Replicas} replicas. To run fewer, delete that folder with its data, or remove nodes with the console.")]
    private static partial void LogMoreReplicas(ILogger logger, string path, int nodes, string project, int replicas);
}
