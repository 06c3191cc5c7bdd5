namespace Quorleans.Clerk;

/// <summary>
/// All non-public members, names and texts of Orleans that Quorleans relies on. The packages allow every later Orleans 10.x, so a host
/// checks the members of each <see cref="PrivateUse"/> that it needs before it starts. <c>OrleansPrivatesTests</c> also checks the texts.
/// </summary>
internal static class OrleansPrivates
{
    /// <summary>A part of the message of a refused connection. It only improves an error message.</summary>
    public const string OtherClusterText = "cluster id", ClosedEarlyText = "terminated prematurely";

    /// <summary>The namespace of the states of journaled grains.</summary>
    public const string JournalNamespace = "Orleans.EventSourcing";

    /// <summary>The namespace of the connections of an <c>InProcessTestCluster</c>.</summary>
    public const string TestTransport = "Orleans.TestingHost.InMemoryTransport";

    /// <summary>The assembly of the test clusters, and a setting that a <c>TestCluster</c> gives to all its hosts.</summary>
    public const string TestingHost = "Orleans.TestingHost", TestClusterSetting = "UseTestClusterMembership";

    /// <summary>The grain type and the state name of the subscriptions of a stream.</summary>
    public const string PubSubGrainType = "pubsubrendezvous", PubSubStateName = "PubSubRendezvousGrain";

    /// <summary>The value of <see cref="CollectionAction"/> if <see cref="TryCollect"/> has begun a deactivation.</summary>
    public const string CollectionHasStarted = "StartedDeactivation";

    private const string Core = ", Orleans.Core", Runtime = ", Orleans.Runtime", Streaming = ", Orleans.Streaming";
    private const string Agent = "Orleans.Streams.PersistentStreamPullingAgent" + Streaming;
    private const string Consumer = "Orleans.Streams.IStreamConsumerExtension" + Streaming;
    private const string Producer = "Orleans.Streams.IStreamProducerExtension" + Streaming;
    private const string PubSubState = "Orleans.Streams.PubSubGrainState" + Streaming;
    private const string Publisher = "Orleans.Streams.PubSubPublisherState" + Streaming;
    private const string Activation = "Orleans.Runtime.ActivationData" + Runtime;
    private const string Collectible = "Orleans.Runtime.ICollectibleGrainContext" + Runtime;
    private const string Handshake = "Orleans.Streams.StreamHandshakeToken" + Streaming;
    private const string SharedOfBridge = "Orleans.Core.StateStorageBridgeShared`1" + Runtime;

    public static readonly PrivateMember
        Scheduler = new("Orleans.Runtime.Scheduler.ActivationTaskScheduler" + Runtime),
        TracingFilter = new("Orleans.Runtime.ActivityPropagationGrainCallFilter" + Core),
        OutgoingFilters = new("Orleans.Runtime.GrainReferenceRuntime" + Core, "filters", "IOutgoingGrainCallFilter[]"),
        IncomingFilters = new("Orleans.Runtime.InsideRuntimeClient" + Runtime, "grainCallFilters", "List<IIncomingGrainCallFilter>"),
        MessageOfCall = new("Orleans.Runtime.GrainMethodInvoker" + Core, "message", "Message"),
        SendingSilo = new("Orleans.Runtime.Message" + Core, "SendingSilo", "SiloAddress { get; }"),
        DirectoryCache = new(
            "Orleans.Runtime.GrainDirectory.LocalGrainDirectory" + Runtime, "DirectoryCache", "IGrainDirectoryCache { get; }"),
        BridgeShared = new("Orleans.Core.StateStorageBridge`1" + Runtime, "_shared", "StateStorageBridgeShared<*>"),
        BridgeGrain = new("Orleans.Core.StateStorageBridge`1" + Runtime, "_grainContext", "IGrainContext"),
        BridgeStore = new(SharedOfBridge, "Store", "IGrainStorage"),
        BridgeName = new(SharedOfBridge, "Name", "String"),
        MigrationParticipants = new(
            "Orleans.Runtime.GrainLifecycle" + Runtime, "GetMigrationParticipants", "IEnumerable<IGrainMigrationParticipant> ()"),
        RequestedMigration = new(Activation, "DehydrationContext", "* { get; }"),
        Timers = new(Activation, "Timers", "HashSet<IGrainTimer> { get; }"),
        IsKeptAlive = new(Collectible, "IsExemptFromCollection", "Boolean { get; }"),
        TryCollect = new(
            Collectible, "TryDeactivateForCollection",
            "ActivationCollectionResult (DeactivationReason, DateTime, TimeSpan, Boolean, CancellationToken)"),
        CollectionAction = new("Orleans.Runtime.ActivationCollectionResult" + Runtime, "Action", "ActivationCollectionAction { get; }"),
        PubSubOfRuntime = new("Orleans.Streams.IStreamProviderRuntime" + Streaming, "PubSub", "IStreamPubSub (StreamPubSubType)"),
        AddToAgent = new(Agent, "AddSubscriber_Impl", "Task (GuidId, QualifiedStreamId, GrainId, String, StreamSequenceToken)"),
        AgentPubSub = new(Agent, "pubSub", "IStreamPubSub"),
        AgentStreams = new(Agent, "pubSubCache", "*Dictionary<QualifiedStreamId, StreamConsumerCollection>"),
        DisposeCursors = new("Orleans.Streams.StreamConsumerCollection" + Streaming, "DisposeAll", "Void (ILogger)"),
        DeliveryToken = new("Orleans.Streams.DeliveryToken" + Streaming),
        HandshakePosition = new(Handshake, "Token", "StreamSequenceToken { get; }"),
        Producers = new(PubSubState, "Producers", "*<PubSubPublisherState> { get; }"),
        Consumers = new(PubSubState, "Consumers", "*<PubSubSubscriptionState> { get; }"),
        SinceLastMessage = new(
            "Orleans.Runtime.Messaging.ConnectionManager" + Core, "GetElapsedSinceLastMessageReceived", "Nullable<TimeSpan> (SiloAddress)"),
        ProducerStream = new(Publisher, "Stream", "QualifiedStreamId"),
        ProducerAgent = new(Publisher, "Producer", "GrainId");

    public static readonly PrivateUse
        Fence = new("An evicted silo could write events and reminders.", isGuarantee: true, MessageOfCall, SendingSilo),
        Filters = new("A grain call filter could leave the store with one copy.", isGuarantee: true, OutgoingFilters, IncomingFilters),
        Outbox = new("Outbox and inbox would fail.", isGuarantee: true, BridgeShared, BridgeGrain, BridgeStore, BridgeName),
        Migration = new(
            "A migration of a grain could damage its state.", isGuarantee: true,
            MigrationParticipants, BridgeShared, BridgeGrain, BridgeStore, BridgeName),
        Retirement = new("A stopping silo may pass a grain's unsaved changes on.", isGuarantee: false, RequestedMigration),
        Moves = new(
            "Active grains do not follow the leader of their data.", isGuarantee: false, Timers, IsKeptAlive, TryCollect, CollectionAction),
        Streams = new(
            "Events of streams could be lost.", isGuarantee: true,
            PubSubOfRuntime, AddToAgent, AgentPubSub, AgentStreams, DisposeCursors, Producers, Consumers, ProducerStream, ProducerAgent,
            DeliveryToken, HandshakePosition,
            // StreamCallFilter observes these calls.
            new(Consumer, "DeliverBatch", "* (GuidId, QualifiedStreamId, IBatchContainer*)"),
            new(Consumer, "GetSequenceToken", "* (GuidId*)"),
            new(Consumer, "ErrorInStream", "* (GuidId*)"),
            new("Orleans.Streams.IPubSubRendezvousGrain" + Streaming, "RegisterConsumer", "* (GuidId, QualifiedStreamId*)"),
            new(Producer, "AddSubscriber", "* (GuidId, QualifiedStreamId, GrainId, String*)")),
        Sweep = new(
            "PubSubStore may keep the records of unused streams.", isGuarantee: false,
            new PrivateMember("Orleans.Streams." + PubSubStateName + Streaming)),
        Stops = new("Calls may fail when another silo stops, in spite of StopWait.", isGuarantee: false, DirectoryCache),
        BusySilos = new("The fast failure detection may evict a silo that is only busy.", isGuarantee: false, SinceLastMessage),
        Reads = new("Reads of grain states may be slower.", isGuarantee: false, Scheduler),
        Tracing = new("The store's own grain calls may appear in traces.", isGuarantee: false, TracingFilter, OutgoingFilters);
}
