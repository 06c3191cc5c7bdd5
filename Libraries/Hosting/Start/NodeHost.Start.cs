using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.Grains.MapReduce;
using Quorleans.Grains.Placement;
using Quorleans.Grains.Raft;
using Quorleans.Grains.Versions;

namespace Quorleans.Hosting;

// The start of every host, with one method for each StartStep:
//
//   OpenAsync            CheckSettings, ClaimIdentity, ListenForPeers, DecideStore, OpenLog
//   PrepareToJoinAsync   AwaitMajority
//   the silo's start     JoinSilo, StartServices
//
// A step reads the plan and the results of earlier steps, and returns its own result. HostProfile has the differences between hosts.
// The silo's start runs all steps that are left. A host may call the first two methods earlier, to get errors without Orleans' messages.
internal sealed partial class NodeHost
{
    /// <summary>Runs the steps up to <see cref="StartStep.OpenLog"/>, once.</summary>
    /// <exception cref="ClusterException">A port is taken, or the configuration or the directory is wrong.</exception>
    /// <exception cref="Raft.Storage.NodeDirectoryException">The data directory was refused.</exception>
    public Task OpenAsync(CancellationToken cancellationToken)
    {
        // Recovery reads the whole log, so it runs on another thread.
        lock (_lock) return _opening ??= Task.Run(RunAsync, CancellationToken.None);

        async Task RunAsync()
        {
            using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _stopping.Token);
            try
            {
                await RunStepsAsync(either.Token).ConfigureAwait(false);
            }
            catch (UnauthorizedAccessException cause)
            {
                throw new ClusterException(ClusterError.DataDirectory, $"{Name} cannot read its data: {cause.Message} "
                    + $"Run the process as the folder's owner, or give the folder to the user '{Environment.UserName}'.", cause);
            }
        }
    }

    /// <summary>Runs the steps up to <see cref="StartStep.AwaitMajority"/>, once. The silo may join afterwards.</summary>
    /// <exception cref="ClusterException">The node was removed from the cluster, or another machine also runs it.</exception>
    public Task PrepareToJoinAsync(CancellationToken cancellationToken)
    {
        return _preparing ??= RunAsync();

        async Task RunAsync()
        {
            await OpenAsync(cancellationToken).ConfigureAwait(false);
            if (!Plan.HostsNode) Progress.Enter(StartStep.AwaitMajority);
            if (Plan.HasTable) await AwaitMajorityAsync(Claim, _endpoint?.NodeList, cancellationToken).ConfigureAwait(false);
        }
    }

    // Publishes each result at once: health checks read it while the next step waits, and CloseAsync releases it if that step fails.
    private async Task RunStepsAsync(CancellationToken stop)
    {
        NodeClaim? listed = Claim;
        CheckSettings(listed?.Self);
        if (Plan.Discovery is not { } discovery)
        {
            if (Plan.HasTable) Description = await FetchDescriptionAsync(stop).ConfigureAwait(false);
            return;
        }

        NodeClaim node = Claim = await ClaimIdentityAsync(listed, discovery, stop).ConfigureAwait(false);
        PeerEndpoint endpoint = _endpoint = await ListenForPeersAsync(node, stop).ConfigureAwait(false);
        ClusterDescription store = Description = await DecideStoreAsync(endpoint.Bootstrap, stop).ConfigureAwait(false);
        stop.ThrowIfCancellationRequested();
        NodeService service = await OpenLogAsync(node.Self, store).ConfigureAwait(false);
        Serve(service);
        StoreSettings settings = endpoint.Bootstrap.Settings;
        if (Peers.Configuration.Nodes.Count == 1) CheckOnlyNode(node, service, settings.HasTls);
        StartRecorder(service);
        if (Plan.Profile.DiscoversPeers) _loops.AddRange(StartDiscovery(node, settings));
        // The replicas elect their leaders from now on, even if the host calls PrepareToJoinAsync later.
        Progress.Enter(StartStep.AwaitMajority);
    }

    private void CheckSettings(ConfiguredNode? listed)
    {
        Progress.Enter(StartStep.CheckSettings);
        if (Plan.DescribeOpenPorts() is { } ports) LogOpenPorts(_logger, ports);
        foreach (string ignored in Plan.Ignored) LogProblem(_logger, ignored);
        if (Plan.Join?.Folders.PortWarning is { } moved) LogProblem(_logger, moved);
        if (!Plan.HostsNode) return;
        if (Plan.Discovery != PeerDiscovery.Alone) KeepThreadsReady();
        string folder = listed is null ? Plan.Configuration.DataFolder : Path.GetDirectoryName(listed.Data) ?? "";
        if (listed is null || !ClusterFile.Exists(listed.Data)) DataFolder.RefuseNodeFolder(folder);

        // If a node has a path of its own, the folders here may belong to other programs, or to that node.
        if ((listed is null || Path.GetFileName(listed.Data) == listed.Name)
            && !Plan.Configuration.Nodes.Any(node => Path.GetDirectoryName(Path.GetDirectoryName(node.Data)) == folder))
            DataFolder.RefuseFolderAbove(folder, listed?.Name ?? NodeFolders.FirstName);
        if (Plan.Profile.CreatesDataFolder) DataFolder.Create(folder);
    }

    private async Task<NodeClaim> ClaimIdentityAsync(NodeClaim? listed, PeerDiscovery discovery, CancellationToken cancellationToken)
    {
        Progress.Enter(StartStep.ClaimIdentity);
        if (listed is not null) return listed;
        if (discovery == PeerDiscovery.Seeded)
        {
            // The seed's list replaces the configuration, so look the node up afterwards.
            if (await SeedList.FindNodeAsync(Plan, Peers, Progress.Wait, Time, cancellationToken).ConfigureAwait(false) is { } name)
                return new NodeClaim(Peers.Configuration.Find(name), discovery);
            discovery = PeerDiscovery.Joining;
        }

        NodeFinder finder = new(Plan.Join!, Peers, Time) { Registering = Registering };
        return new NodeClaim(await finder.FindAsync(Progress.Wait, cancellationToken).ConfigureAwait(false), discovery);
    }

    private async Task<PeerEndpoint> ListenForPeersAsync(NodeClaim node, CancellationToken cancellationToken)
    {
        Progress.Enter(StartStep.ListenForPeers);
        ConfiguredNode self = node.Self;
        BeaconReceiver.RefuseSecondStore(self);
        Bootstrapper bootstrap = CreateBootstrapper(node);
        ILogger beaconLog = _loggers.CreateLogger(BeaconReceiver.LogCategory);
        PeerService service = new(Peers, bootstrap)
        {
            StopNotices = StopNotices, Users = Users, Node = () => Service,
            Registrar = Plan.Profile.RegistersNodes ? new NodeRegistrar(Peers, Members) : null,
            Beacons = Plan.Profile.DiscoversPeers
                ? new BeaconReceiver(self, Peers, bootstrap, beaconLog) { FollowsSenders = node.IsUnlisted, Stop = EndProcess }
                : null,
        };
        Peers.Local = (self.Name, service);
        Peers.Refusals.Logger = _loggers.CreateLogger<ClusterCertificates>();
        NodeListWatcher? nodeList = LoadCluster(node, bootstrap);
        PeerServer? server = self.Peer == 0 ? null : await StartServerAsync(node, service, cancellationToken).ConfigureAwait(false);
        CertificateMetrics? metrics = Peers.Certificates is { } certificates ? new(self.Name, certificates) : null;
        return new PeerEndpoint(bootstrap, service, nodeList, server, metrics);
    }

    private Bootstrapper CreateBootstrapper(NodeClaim node)
    {
        string? insecurity = Peers.Certificates is { AcceptsPlain: false } ? null : Plan.DescribeInsecurity(Peers.Configuration);
        if (insecurity is not null && Plan.AllowsInsecure && Peers is { Certificates: null, HasApplicationTls: false })
            LogInsecure(_logger, insecurity);
        return new Bootstrapper(Peers, node.Self, node.Discovery, Time)
        {
            DataDirectory = Plan.DataDirectory, HighestVersion = new(() => Plan.HighestVersionOf(node.Self)),
            Insecurity = Plan.AllowsInsecure || insecurity is null ? null : $"{insecurity} Or start this first node with --insecure.",
        };
    }

    // Reads the list of nodes and the description before any peer can ask for them. Returns null if the host has both.
    private NodeListWatcher? LoadCluster(NodeClaim node, Bootstrapper bootstrap)
    {
        if (Plan.Profile.Store is { } known)
        {
            bootstrap.Know(known);
            return null;
        }

        ILogger logger = _loggers.CreateLogger(NodeListWatcher.LogCategory);
        NodeListWatcher nodeList = new(node.Self, Peers, Members, () => Service?.Nodes, Users, Time, logger)
        {
            KeepsAll = node.Discovery != PeerDiscovery.Listed, IsUnlisted = node.IsUnlisted,
        };
        nodeList.Load();
        bootstrap.Load();
        return nodeList;
    }

    private async Task<PeerServer> StartServerAsync(NodeClaim node, PeerService service, CancellationToken cancellationToken)
    {
        ConfiguredNode self = node.Self;
        // The node's name may have another address on other machines than on this one, so listen on both.
        IPAddress named = Plan.LooksUpOwnName ? await OwnAddress.LookUpAsync(self, cancellationToken).ConfigureAwait(false) : self.Address;
        // Processes on the same machine may join by localhost.
        bool hasOnePublicAddress = node.IsUnlisted && named.Equals(self.Address) && !IPAddress.IsLoopback(named);
        if (hasOnePublicAddress && PortClaims.IsFree(IPAddress.Loopback, self.Peer)) named = IPAddress.Loopback;
        PeerServer server = new(Peers, service);
        try
        {
            await server.StartAsync(self, Plan.ConfigureLogging, cancellationToken, named).ConfigureAwait(false);
            return server;
        }
        catch
        {
            await server.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private Task<ClusterDescription> DecideStoreAsync(Bootstrapper bootstrap, CancellationToken cancellationToken)
    {
        Progress.Enter(StartStep.DecideStore);
        return bootstrap.FindAsync(Progress.Wait, cancellationToken);
    }

    // DecideStore of a silo without a node.
    private async Task<ClusterDescription> FetchDescriptionAsync(CancellationToken cancellationToken)
    {
        Progress.Enter(StartStep.DecideStore);
        while (true)
        {
            StoreSurvey survey = await BootstrapReport.CollectAsync(Peers, Peers.Configuration.Nodes, cancellationToken)
                .ConfigureAwait(false);
            if (survey.Reports.FirstOrDefault(static report => report.Description is not null)?.Description is { } store)
            {
                Peers.ClusterId = store.ClusterId;
                return store;
            }

            Progress.Wait($"No node has the cluster's description yet. {string.Join("; ", survey.Silent.Values)}");
            await Task.Delay(Bootstrapper.Pause, Time, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<NodeService> OpenLogAsync(ConfiguredNode self, ClusterDescription store)
    {
        Progress.Enter(StartStep.OpenLog);
        NodeServiceOptions options = new() { Node = self.Name, DataDirectory = self.Data, LeaseReads = Plan.Configuration.LeaseReads };
        long? budget = Plan.MemoryBudgetBytes ?? self.MemoryBudgetBytes ?? Plan.Configuration.MemoryBudgetBytes;
        options = Plan.Profile.Memory.Apply(options, budget);
        if (Plan.Profile.Memory.RisksKill) LogSmallContainer(_logger);
        // The next writer of the archive must find the changes that were made during a failover.
        if (Plan.Archive is not null)
            options = options with { WatchWindowBytes = Math.Min(ArchiveWindowBytes, options.MemoryBudgetBytes / 8) };
        Func<long> readCongestionMs = Plan.Profile.SharesThreadPool ? PoolCongestion.OfProcess.ReadExtensionMs : static () => 0;
        CpuLimit cpuLimit = CpuLimit.OfProcess;
        options = options with { Congestion = (readCongestionMs, _transport.IsDown, cpuLimit.IsReached, cpuLimit.ReadCores) };
        options = Plan.ConfigureNode?.Invoke(options) ?? options;
        NodeService service = await NodeService.OpenAsync(options, store, _transport, _logger).ConfigureAwait(false);
        service.IsRemoved = node => Peers.Configuration.Removed.Contains(node);
        service.DescribeSecurity = () =>
            (Peers.Certificates?.Expiry, Users is { Secret: not null, HasUsers: false }, Peers.Certificates?.Secret is { IsWeak: true });
        service.Zone = Plan.Zone ?? self.Zone;
        service.LacksTracker = Plan.MapReduce is null;
        return service;
    }

    private void CheckOnlyNode(NodeClaim node, NodeService service, bool hasTls)
    {
        // The membership table would never respond.
        if (Plan.Profile.FailsWithOnlyLog && service.Problem is { } problem)
            throw new ClusterException(ClusterError.DataDirectory, problem);
        if (node.Discovery != PeerDiscovery.Alone) return;
        if (hasTls) LogJoinAddress(_logger, node.Self.Name, node.Self.PeerUri.Authority);
        if (service.IsNew && Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_HOST") is not null) LogLonePod(_logger);
    }

    // These loops do not wait for the silo: nodes need them to find each other, and so to have a majority.
    private IEnumerable<Task> StartDiscovery(NodeClaim node, StoreSettings settings)
    {
        SecondStoreRisk risk = new(this, settings);
        yield return new BeaconSender(this, Time, _logger).RunAsync(Loops, _stopping.Token);
        BackgroundLoop growth = new("the check for new nodes", _ => CheckGrowthAsync(risk), Time, _logger) { SharesWakeUps = true };
        yield return growth.RunAsync(Loops, _stopping.Token);
        if (node.IsUnlisted) yield return new IdleFolderMonitor(this, Time, _logger).RunAsync(Loops, _stopping.Token);
    }

    private Task AwaitMajorityAsync(NodeClaim? node, NodeListWatcher? nodeList, CancellationToken cancellationToken)
    {
        // The table may lose its majority again between two requests.
        return Plan.Profile.AwaitsMajority ? MembersClient.RepeatAsync(WaitAndAnnounceAsync, Progress.Wait) : AnnounceAsync();

        async Task WaitAndAnnounceAsync()
        {
            await Members.WaitAsync(Progress.Wait, cancellationToken).ConfigureAwait(false);
            await AnnounceAsync().ConfigureAwait(false);
        }

        async Task AnnounceAsync()
        {
            if (node is not { Self: var self } || Service is not { } service) return;
            if (nodeList is not null)
            {
                await DuplicateNode.RefuseAsync(self, service.NodeId, Peers, Members, cancellationToken).ConfigureAwait(false);
                if (node.IsUnlisted)
                    await DuplicateNode.RefuseAnnouncedAsync(self, service.NodeId, Peers, Members, cancellationToken).ConfigureAwait(false);
                await nodeList.RefreshAsync(cancellationToken).ConfigureAwait(false);
                await nodeList.AnnounceAsync(cancellationToken).ConfigureAwait(false);
            }

            // This process holds the lock of the node's only directory. So every earlier silo has ended, and no probes are needed.
            await Members.RetireSilosAsync(self.Name, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Adds <see cref="HasOpenBrowser"/> to the checklist. The routes are known only after the silo has started.</summary>
    public void ReportOpenBrowser(IServiceProvider silo)
    {
        HasOpenBrowser = true;
        if (Service is { } node) node.Checklist = ProductionChecklist.Inspect(this, silo);
    }

    private async Task JoinSiloAsync(IServiceProvider silo, CancellationToken cancellationToken)
    {
        if (Plan.Profile.OwnsNode) await PrepareToJoinAsync(cancellationToken).ConfigureAwait(false);
        else _service = silo.GetRequiredService<NodeService>();
        // Orleans reads the membership table only once, and ends the silo if that fails.
        if (Plan.Connection is not null && silo.GetRequiredService<ClerkConnection>().Clerk is { } store)
            await StoreReader.WaitAsync(store, Progress.Wait, cancellationToken).ConfigureAwait(false);
        await silo.GetRequiredService<ClusterClock>().StartAsync(_stopping.Token).WaitAsync(cancellationToken).ConfigureAwait(false);
        Progress.Enter(StartStep.JoinSilo);

        SiloAddress address = silo.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        SiloLocator silos = _silos = silo.GetRequiredService<SiloLocator>();
        _transport.ConnectGrains(silo.GetRequiredService<IGrainFactory>(), silos);
        Peers.Places.FindSilo = other => silos.TryFind(other, out SiloAddress? found) ? found.Endpoint.Address : null;
        _opened.TrySetResult();
        if (Service is { } node) node.Checklist = ProductionChecklist.Inspect(this, silo);
        if (!Plan.HostsNode || !Plan.HasTable) return;
        if (Joining is { } joining) await joining(cancellationToken).ConfigureAwait(false);
        if (!silo.GetRequiredService<AutopilotService>().IsWanted
            && await SingleCopies.DescribeAsync(RequireService(), Peers.Configuration).ConfigureAwait(false) is { } copies)
            LogProblem(_logger, copies);
        if (await AnnouncedAddress.FindProblemAsync(Self!, address.Endpoint.Address, cancellationToken).ConfigureAwait(false) is { } wrong)
            LogProblem(_logger, wrong);
    }

    private async Task StartServicesAsync(IServiceProvider silo, CancellationToken cancellationToken)
    {
        Progress.Enter(StartStep.StartServices);
        NodeService node = RequireService();
        node.DescribeLoops = Loops.FindProblems;
        if (silo.GetService<RefusalRecord>() is { } refusals) node.DescribeRefusals = refusals.Describe;
        if (silo.GetService<Providers.Streams.StrandedProviders>() is { } stranded) node.FindStrandedProviders = () => stranded.Names;
        if (_endpoint?.NodeList?.CreateLoop(OnRemoved) is { } nodeList)
        {
            node.OnClusterChange(nodeList.Wake);
            _loops.Add(nodeList.RunAsync(Loops, _stopping.Token));
        }

        StartSharding(silo);
        // A node that the caller has opened has no recorder yet.
        _loops.Add((Recorder ?? StartRecorder(node)).SurveyAsync(silo, _stopping.Token));
        (_started.Versions = silo.GetRequiredService<VersionService>()).Start(Loops);
        _loops.Add(ReplicaCheck.Create(silo, Time, _logger).RunAsync(Loops, _stopping.Token));
        if (Plan.HasTable)
        {
            AutopilotService autopilot = silo.GetRequiredService<AutopilotService>();
            node.DescribeAutopilot = autopilot.Describe;
            _loops.Add(autopilot.RunAsync(Loops, _stopping.Token));
        }

        if (Plan.MapReduce is null) return;
        _started.Tracker = silo.GetRequiredService<TrackerService>();
        await _started.Tracker.StartAsync(cancellationToken).ConfigureAwait(false);
    }

    private Task<TimeSpan> CheckGrowthAsync(SecondStoreRisk risk)
    {
        if (Peers.Configuration.Nodes.Count > 1) KeepThreadsReady();
        if (risk.Update()) LogSecondStoreRisk(_logger, risk.Warning);
        RequireService().SecondStoreRisk = risk.Warning;
        return Task.FromResult(GrowthPause);
    }

    private void KeepThreadsReady()
    {
        ThreadPool.GetMinThreads(out int workers, out int completions);
        int wanted = Environment.ProcessorCount + Plan.SpareThreads;
        if (Plan.SpareThreads > 0 && workers < wanted) ThreadPool.SetMinThreads(wanted, completions);
    }

    [LoggerMessage(522, LogLevel.Warning, "This container has no room for a full heap beside the runtime's native memory. "
        + "The kernel may kill the process under load. Call silo.UseQuorleansHeapLimit(), lower the heap's limit in your own settings, "
        + "or give the container 1 GiB.")]
    private static partial void LogSmallContainer(ILogger logger);

    [LoggerMessage(54, LogLevel.Warning, "{Problem}")]
    private static partial void LogProblem(ILogger logger, string problem);

    [LoggerMessage(101, LogLevel.Warning, "{Problem}")]
    private static partial void LogOpenPorts(ILogger logger, string problem);

    [LoggerMessage(9303, LogLevel.Warning, "{Problem}")]
    private static partial void LogInsecure(ILogger logger, string problem);

    [LoggerMessage(9304, LogLevel.Warning, "{Problem}")]
    private static partial void LogSecondStoreRisk(ILogger logger, string? problem);

    [LoggerMessage(234, LogLevel.Information, "Node {Node} has the only copy of the data. Further processes join it with the same secret "
        + "and Orleans:Quorleans:Join={Address}")]
    private static partial void LogJoinAddress(ILogger logger, string node, string address);

    [LoggerMessage(235, LogLevel.Warning, "This pod has created a store of its own, because its settings name no other node. Further "
        + "replicas would each create another one. Use a StatefulSet, and list its first three pods in Orleans:Quorleans:Nodes.")]
    private static partial void LogLonePod(ILogger logger);
}
