using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quorleans.Clerk;
using Quorleans.Grains.MapReduce;
using Quorleans.Grains.Placement;
using Quorleans.Grains.Raft;
using Quorleans.Grains.Sharding;
using Quorleans.Grains.Versions;

namespace Quorleans.Hosting;

// The start of every host, with one method for each StartStep:
//
//   OpenAsync            CheckSettings, ClaimIdentity, ListenForPeers, DecideStore, OpenLog
//   PrepareToJoinAsync   AwaitMajority
//   the silo's start     JoinSilo, StartServices
//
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

        async Task RunStepsAsync(CancellationToken stop)
        {
            CheckSettings();
            if (!Plan.HostsNode)
            {
                if (Plan.Connection is null) Description = await FetchDescriptionAsync(stop).ConfigureAwait(false);
                return;
            }

            ConfiguredNode self = Self = await ClaimIdentityAsync(stop).ConfigureAwait(false);
            Bootstrapper bootstrap = await ListenForPeersAsync(self, stop).ConfigureAwait(false);
            ClusterDescription store = Description = await DecideStoreAsync(bootstrap, stop).ConfigureAwait(false);
            stop.ThrowIfCancellationRequested();
            await OpenLogAsync(self, store, bootstrap.Settings).ConfigureAwait(false);
            // The replicas elect their leaders from now on, even if the host calls PrepareToJoinAsync later.
            Progress.Enter(StartStep.AwaitMajority);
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
            if (Plan.Connection is not null) return;
            // An embedded cluster has waited for the table. Elsewhere the table may lose its majority again between two requests.
            if (Plan.IsEmbedded) await AwaitMajorityAsync(cancellationToken).ConfigureAwait(false);
            else await MembersClient.RepeatAsync(() => AwaitMajorityAsync(cancellationToken), Progress.Wait).ConfigureAwait(false);
        }
    }

    private void CheckSettings()
    {
        Progress.Enter(StartStep.CheckSettings);
        if (Plan.DescribeOpenPorts() is { } ports) LogOpenPorts(_logger, ports);
        foreach (string ignored in Plan.Ignored) LogProblem(_logger, ignored);
        if (!Plan.HostsNode) return;
        if (Mode != NodeMode.Alone) KeepThreadsReady();
        string folder = Self is null ? Plan.Configuration.DataFolder : Path.GetDirectoryName(Self.Data) ?? "";
        if (Self is null || !ClusterFile.Exists(Self.Data)) DataFolder.RefuseNodeFolder(folder);

        // If a node has a path of its own, the folders here may belong to other programs, or to that node.
        if ((Self is null || Path.GetFileName(Self.Data) == Self.Name)
            && !Plan.Configuration.Nodes.Any(node => Path.GetDirectoryName(Path.GetDirectoryName(node.Data)) == folder))
            DataFolder.RefuseFolderAbove(folder, Self?.Name ?? NodeFolders.FirstName);
        if (Plan is { HasApplication: true, Configuration.Source: "" }) DataFolder.Create(folder);
    }

    private async Task<ConfiguredNode> ClaimIdentityAsync(CancellationToken cancellationToken)
    {
        Progress.Enter(StartStep.ClaimIdentity);
        if (Self is { } listed) return listed;
        if (Mode == NodeMode.Seeded)
        {
            // The seed's list replaces the configuration, so look the node up afterwards.
            if (await SeedList.FindNodeAsync(Plan, Peers, Progress.Wait, Time, cancellationToken).ConfigureAwait(false) is { } name)
                return Peers.Configuration.Find(name);
            Mode = NodeMode.Joining;
        }

        return await new NodeFinder(Plan.Join!, Peers, Time).FindAsync(Progress.Wait, cancellationToken).ConfigureAwait(false);
    }

    private async Task<Bootstrapper> ListenForPeersAsync(ConfiguredNode self, CancellationToken cancellationToken)
    {
        Progress.Enter(StartStep.ListenForPeers);
        BeaconReceiver.RefuseSecondStore(self);
        string? insecurity = Peers.Certificates is { AcceptsPlain: false } ? null : Plan.DescribeInsecurity(Peers.Configuration);
        if (insecurity is not null && Plan.AllowsInsecure && Peers is { Certificates: null, HasApplicationTls: false })
            LogInsecure(_logger, insecurity);
        Bootstrapper bootstrap = new(Peers, self, Mode, Time)
        {
            DataDirectory = Plan.DataDirectory, HighestVersion = new(() => Plan.HighestVersionOf(self)),
            Insecurity = Plan.AllowsInsecure || insecurity is null ? null : $"{insecurity} Or start this first node with --insecure.",
        };
        _responder = new PeerService(Peers, bootstrap)
        {
            StopNotices = StopNotices,
            Users = Users, Node = () => Service, Registrar = Plan.HasApplication ? new NodeRegistrar(Peers, Members) : null,
            Beacons = Plan.IsEmbedded ? null
                : new BeaconReceiver(self, Peers, bootstrap, _loggers.CreateLogger(BeaconReceiver.LogCategory))
            {
                FollowsSenders = IsUnlisted, Stop = EndProcess,
            },
        };
        Peers.Local = (self.Name, _responder);
        Peers.Refusals.Logger = _loggers.CreateLogger<ClusterCertificates>();
        if (Peers.Certificates is { } certificates) _certificateMetrics = new CertificateMetrics(self.Name, certificates);
        if (Plan.Description is { } known) bootstrap.Know(known);
        else
        {
            _nodeList = new(self, Peers, Members, () => Service?.Nodes, Users, Time, _loggers.CreateLogger(NodeListWatcher.LogCategory))
            {
                KeepsAll = Mode != NodeMode.Listed, IsUnlisted = IsUnlisted,
            };
            _nodeList.Load();
            bootstrap.Load();
        }

        if (self.Peer == 0) return bootstrap;
        // The node's name may have another address on other machines than on this one, so listen on both.
        IPAddress named = Plan.LooksUpOwnName ? await OwnAddress.LookUpAsync(self, cancellationToken).ConfigureAwait(false) : self.Address;
        // Processes on the same machine may join by localhost.
        bool hasOnePublicAddress = IsUnlisted && named.Equals(self.Address) && !IPAddress.IsLoopback(named);
        if (hasOnePublicAddress && PortClaims.IsFree(IPAddress.Loopback, self.Peer)) named = IPAddress.Loopback;
        _server = new PeerServer(Peers, _responder);
        await _server.StartAsync(self, Plan.ConfigureLogging, cancellationToken, named).ConfigureAwait(false);
        return bootstrap;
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

    private async Task OpenLogAsync(ConfiguredNode self, ClusterDescription store, StoreSettings settings)
    {
        Progress.Enter(StartStep.OpenLog);
        NodeServiceOptions options = new() { Node = self.Name, DataDirectory = self.Data };
        MemoryBudget budget = new(NodeServiceOptions.ProcessHeapBytes, Plan.HasApplication);
        if (Plan.IsEmbedded) budget = budget with { Nodes = Plan.Configuration.Nodes.Count, Copies = store.Nodes.Count };
        options = budget.Apply(options, Plan.MemoryBudgetBytes ?? self.MemoryBudgetBytes ?? Plan.Configuration.MemoryBudgetBytes);
        options = Plan.ConfigureNode?.Invoke(options) ?? options;
        NodeService service = await NodeService.OpenAsync(options, store, _transport, _logger).ConfigureAwait(false);
        service.IsRemoved = node => Peers.Configuration.Removed.Contains(node);
        service.DescribeSecurity = () =>
            (Peers.Certificates?.Expiry, Users is { Secret: not null, HasUsers: false }, Peers.Certificates?.Secret is { IsWeak: true });
        service.Zone = Plan.Zone ?? self.Zone;
        service.LacksTracker = Plan.MapReduce is null;
        Serve(service);
        if (Plan.IsEmbedded) return;

        bool isOnlyNode = Peers.Configuration.Nodes.Count == 1;
        // The membership table would never respond. The server stays up nevertheless, because its pages show the problem.
        if (isOnlyNode && Plan.HasApplication && service.Problem is { } problem)
            throw new ClusterException(ClusterError.DataDirectory, problem);
        if (isOnlyNode && Mode == NodeMode.Alone)
        {
            if (settings.HasTls) LogJoinAddress(_logger, self.Name, self.PeerUri.Authority);
            if (service.IsNew && Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_HOST") is not null) LogLonePod(_logger);
        }

        // These loops do not wait for the silo: nodes need them to find each other, and so to have a majority.
        SecondStoreRisk risk = new(this, settings);
        _loops.Add(new BeaconSender(this, Time, _logger).RunAsync(Loops, _stopping.Token));
        _loops.Add(new BackgroundLoop("the check for new nodes", _ => CheckGrowthAsync(risk), Time, _logger)
            .RunAsync(Loops, _stopping.Token));
        if (IsUnlisted) _loops.Add(new IdleFolderMonitor(this, Time, _logger).RunAsync(Loops, _stopping.Token));
    }

    private async Task AwaitMajorityAsync(CancellationToken cancellationToken)
    {
        // The nodes of an embedded cluster have one list of nodes.
        if (!Plan.IsEmbedded) await Members.WaitAsync(Progress.Wait, cancellationToken).ConfigureAwait(false);
        if (Self is { } self && Service is { } service)
        {
            if (_nodeList is { } nodeList)
            {
                await DuplicateNode.RefuseAsync(self, service.NodeId, Peers, Members, cancellationToken).ConfigureAwait(false);
                if (IsUnlisted)
                    await DuplicateNode.RefuseAnnouncedAsync(self, service.NodeId, Peers, Members, cancellationToken).ConfigureAwait(false);
                await nodeList.RefreshAsync(cancellationToken).ConfigureAwait(false);
                await nodeList.AnnounceAsync(cancellationToken).ConfigureAwait(false);
            }

            // This process holds the lock of the node's only directory. So every earlier silo has ended, and no probes are needed.
            await Members.RetireSilosAsync(self.Name, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task JoinSiloAsync(IServiceProvider silo, CancellationToken cancellationToken)
    {
        if (Mode == NodeMode.CallerOpened) _service = silo.GetRequiredService<NodeService>();
        else await PrepareToJoinAsync(cancellationToken).ConfigureAwait(false);
        // Orleans reads the membership table only once, and ends the silo if that fails.
        if (Plan.Connection is not null && silo.GetRequiredService<ClerkConnection>().Clerk is { } store)
            await StoreReader.WaitAsync(store, Progress.Wait, cancellationToken).ConfigureAwait(false);
        await silo.GetRequiredService<ClusterClock>().StartAsync(_stopping.Token).WaitAsync(cancellationToken).ConfigureAwait(false);
        Progress.Enter(StartStep.JoinSilo);

        SiloAddress address = silo.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        SiloLocator silos = _silos = silo.GetRequiredService<SiloLocator>();
        _transport.ConnectGrains(silo.GetRequiredService<IGrainFactory>(), silos);
        _opened.TrySetResult();
        if (Service is { } node) node.Checklist = ProductionChecklist.Inspect(this, silo);
        if (!Plan.HostsNode || !HasTable) return;
        if (silo.GetService<ApplicationSilo>() is { } application) await application.RegisterAsync(cancellationToken).ConfigureAwait(false);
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
        if (_nodeList is { } nodeList) _loops.Add(nodeList.CreateLoop(OnRemoved).RunAsync(Loops, _stopping.Token));
        silo.GetRequiredService<ShardingService>().Start(Loops);
        silo.GetRequiredService<VersionService>().Start(Loops);
        _loops.Add(ReplicaCheck.Create(silo, Time, _logger).RunAsync(Loops, _stopping.Token));
        if (HasTable)
        {
            AutopilotService autopilot = silo.GetRequiredService<AutopilotService>();
            node.DescribeAutopilot = autopilot.Describe;
            _loops.Add(autopilot.RunAsync(Loops, _stopping.Token));
        }

        if (Plan.MapReduce is not null) await silo.GetRequiredService<TrackerService>().StartAsync(cancellationToken).ConfigureAwait(false);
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
