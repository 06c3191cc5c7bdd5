using System.Collections;
using System.Reflection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;

namespace Quorleans.Providers.Streams;

/// <summary>All non-public members of Orleans that the provider relies on. A silo checks them before it starts.</summary>
internal sealed class OrleansInternals
{
    /// <summary>A method that <see cref="StreamCallFilter"/> observes.</summary>
    public const string DeliverBatch = "DeliverBatch", GetSequenceToken = "GetSequenceToken", ErrorInStream = "ErrorInStream",
        RegisterConsumer = "RegisterConsumer", AddSubscriber = "AddSubscriber";

    private const BindingFlags Any = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;
    private const string Agent = "PersistentStreamPullingAgent", Consumer = "IStreamConsumerExtension";
    private static readonly Assembly Streaming = typeof(IBatchContainer).Assembly;
    private static readonly Lazy<OrleansInternals> Loaded = new(static () => new(static name => Streaming.GetType(name)));
    private readonly FieldInfo _pubSub, _streams, _producerStream, _producerAgent;
    private readonly PropertyInfo _producers, _consumers;
    private readonly MethodInfo _addSubscriber, _getPubSub, _disposeCursors;

    /// <summary>Finds the members.</summary>
    /// <param name="findType">Finds a type of Orleans by its full name.</param>
    /// <exception cref="OrleansConfigurationException">A member is missing, or has changed.</exception>
    public OrleansInternals(Func<string, Type?> findType)
    {
        List<string> changed = [];
        Type subscription = typeof(GuidId), stream = typeof(QualifiedStreamId);
        Observed(Consumer, DeliverBatch, subscription, stream, typeof(IBatchContainer));
        Observed(Consumer, GetSequenceToken, subscription);
        Observed(Consumer, ErrorInStream, subscription);
        Observed("IPubSubRendezvousGrain", RegisterConsumer, subscription, stream);
        Observed("IStreamProducerExtension", AddSubscriber, subscription, stream, typeof(GrainId), typeof(string));
        _getPubSub = Called("IStreamProviderRuntime", "PubSub", typeof(IStreamPubSub), typeof(StreamPubSubType));
        _addSubscriber = Called(
            Agent, "AddSubscriber_Impl", typeof(Task), subscription, stream, typeof(GrainId), typeof(string), typeof(StreamSequenceToken));
        _pubSub = Find<FieldInfo>(Agent, "pubSub", static field => field.FieldType == typeof(IStreamPubSub));
        _streams = Find<FieldInfo>(Agent, "pubSubCache", field =>
            field.FieldType.IsAssignableTo(typeof(IDictionary)) && field.FieldType.GenericTypeArguments.FirstOrDefault() == stream);
        _disposeCursors = Called("StreamConsumerCollection", "DisposeAll", typeof(void), typeof(ILogger));
        _producers = Find<PropertyInfo>("PubSubGrainState", "Producers", IsList);
        _consumers = Find<PropertyInfo>("PubSubGrainState", "Consumers", IsList);
        _producerStream = Find<FieldInfo>("PubSubPublisherState", "Stream", field => field.FieldType == stream);
        _producerAgent = Find<FieldInfo>("PubSubPublisherState", "Producer", static field => field.FieldType == typeof(GrainId));
        if (changed.Count == 0) return;
        string? version = Streaming.GetCustomAttribute<AssemblyFileVersionAttribute>()?.Version;
        throw new OrleansConfigurationException(
            $"Quorleans streams cannot run with Orleans {version}, which has changed {string.Join(", ", changed)}. Events could be lost. "
            + "Upgrade Quorleans, or use the version of Microsoft.Orleans.Streaming that its package depends on.");

        void Observed(string type, string name, params Type[] first) =>
            Find<MethodInfo>(type, name, method => ParametersOf(method).Take(first.Length).SequenceEqual(first));

        MethodInfo Called(string type, string name, Type result, params Type[] all) =>
            Find<MethodInfo>(type, name, method => method.ReturnType == result && ParametersOf(method).SequenceEqual(all));

        // A call filter sees all overloads of a name, so there must be no other.
        T Find<T>(string type, string name, Func<T, bool> fits)
            where T : MemberInfo
        {
            if (findType($"Orleans.Streams.{type}")?.GetMember(name, Any) is [T member] && fits(member)) return member;
            changed.Add($"{type}.{name}");
            return null!;
        }

        static bool IsList(PropertyInfo property) => property.PropertyType.IsAssignableTo(typeof(IEnumerable<object>));

        static IEnumerable<Type> ParametersOf(MethodInfo method) => method.GetParameters().Select(static one => one.ParameterType);
    }

    /// <summary>The members of the Orleans in this process.</summary>
    /// <exception cref="OrleansConfigurationException">A member is missing, or has changed.</exception>
    public static OrleansInternals Instance => Loaded.Value;

    /// <summary>The class of the states in <c>PubSubStore</c>.</summary>
    public Type PubSubState => _producers.DeclaringType!;

    /// <summary>Whether a call is one of Orleans' stream runtime.</summary>
    public static bool Declares(IGrainCallContext call) => call.InterfaceMethod.DeclaringType?.Assembly == Streaming;

    /// <summary>Orleans' own registry of subscriptions.</summary>
    public IStreamPubSub GetPubSub(IServiceProvider services, StreamPubSubType type) =>
        (IStreamPubSub)_getPubSub.Invoke(services.GetRequiredService(_getPubSub.DeclaringType!), [type])!;

    /// <summary>Makes a pulling agent ask another registry for the subscribers of its streams.</summary>
    public void SetPubSub(IGrainContext agent, IStreamPubSub pubSub) => _pubSub.SetValue(agent, pubSub);

    /// <summary>The streams that a pulling agent has registered. The keys are of the type <see cref="QualifiedStreamId"/>.</summary>
    public IDictionary StreamsOf(IGrainContext agent) => (IDictionary)_streams.GetValue(agent)!;

    /// <summary>Makes a pulling agent forget a stream, as it does with an inactive one. Only on the agent's scheduler.</summary>
    public void DropStream(IGrainContext agent, QualifiedStreamId stream, ILogger logger)
    {
        IDictionary streams = StreamsOf(agent);
        object? subscribers = streams[stream];
        streams.Remove(stream);
        _disposeCursors.Invoke(subscribers, [logger]);
    }

    /// <summary>The producers in a <see cref="PubSubState"/> that has no subscriber.</summary>
    public IEnumerable<(QualifiedStreamId Stream, GrainId Agent)> UnneededProducersOf(object state) =>
        ((IEnumerable<object>)_consumers.GetValue(state)!).Any() ? [] : ((IEnumerable<object>)_producers.GetValue(state)!)
            .Select(one => ((QualifiedStreamId)_producerStream.GetValue(one)!, (GrainId)_producerAgent.GetValue(one)!));

    /// <summary>Adds a subscriber to a registered stream, and waits until it has a cursor. Only on the agent's scheduler.</summary>
    /// <param name="agent">The pulling agent.</param>
    /// <param name="subscriber">The subscription.</param>
    /// <param name="first">The cursor's position, unless the subscriber has a position of its own.</param>
    public Task AddSubscriberAsync(IGrainContext agent, PubSubSubscriptionState subscriber, StreamSequenceToken first) =>
        (Task)_addSubscriber.Invoke(
            agent, [subscriber.SubscriptionId, subscriber.Stream, subscriber.Consumer, subscriber.FilterData, first])!;
}
