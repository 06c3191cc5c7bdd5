using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;
using static Quorleans.Clerk.OrleansPrivates;

namespace Quorleans.Providers.Streams;

/// <summary>Calls the non-public members of Orleans' streams. <see cref="Clerk.OrleansPrivates"/> lists and checks them.</summary>
internal static class OrleansInternals
{
    /// <summary>A method that <see cref="StreamCallFilter"/> observes.</summary>
    public const string DeliverBatch = "DeliverBatch", GetSequenceToken = "GetSequenceToken", ErrorInStream = "ErrorInStream",
        RegisterConsumer = "RegisterConsumer", AddSubscriber = "AddSubscriber";

    private static readonly Assembly Streaming = typeof(IBatchContainer).Assembly;

    /// <summary>The class of the states in <c>PubSubStore</c>.</summary>
    public static Type PubSubState => Producers.Property.DeclaringType!;

    /// <summary>Whether a call is one of Orleans' stream runtime.</summary>
    public static bool Declares(IGrainCallContext call) => call.InterfaceMethod.DeclaringType?.Assembly == Streaming;

    /// <summary>Creates the result by which a subscriber names its position.</summary>
    public static object ToHandshake(StreamSequenceToken position)
    {
        object handshake = Activator.CreateInstance((Type)DeliveryToken.Found!)!;
        HandshakePosition.Property.SetValue(handshake, position);
        return handshake;
    }

    /// <summary>The position in the result of a delivery; null if it has none.</summary>
    public static StreamSequenceToken? PositionIn(object? handshake) =>
        handshake is null ? null : (StreamSequenceToken?)HandshakePosition.Property.GetValue(handshake);

    /// <summary>Orleans' own registry of subscriptions.</summary>
    public static IStreamPubSub GetPubSub(IServiceProvider services, StreamPubSubType type) =>
        (IStreamPubSub)PubSubOfRuntime.Method.Invoke(services.GetRequiredService(PubSubOfRuntime.Method.DeclaringType!), [type])!;

    /// <summary>Makes a pulling agent ask another registry for the subscribers of its streams.</summary>
    public static void SetPubSub(IGrainContext agent, IStreamPubSub pubSub) => AgentPubSub.Field.SetValue(agent, pubSub);

    /// <summary>The streams that a pulling agent has registered. The keys are of the type <see cref="QualifiedStreamId"/>.</summary>
    public static IDictionary StreamsOf(IGrainContext agent) => (IDictionary)AgentStreams.Field.GetValue(agent)!;

    /// <summary>Makes a pulling agent forget a stream, as it does with an inactive one. Only on the agent's scheduler.</summary>
    public static void DropStream(IGrainContext agent, QualifiedStreamId stream, ILogger logger)
    {
        IDictionary streams = StreamsOf(agent);
        object? subscribers = streams[stream];
        streams.Remove(stream);
        DisposeCursors.Method.Invoke(subscribers, [logger]);
    }

    /// <summary>Creates a <see cref="PubSubState"/> in which one grain is the producer and the subscriber.</summary>
    public static object NewPubSubState(QualifiedStreamId stream, GrainId grain)
    {
        object state = Activator.CreateInstance(PubSubState)!;
        object producer = RuntimeHelpers.GetUninitializedObject(ProducerStream.Field.DeclaringType!);
        ProducerStream.Field.SetValue(producer, stream);
        ProducerAgent.Field.SetValue(producer, grain);
        Producers.Property.PropertyType.GetMethod(nameof(ICollection<>.Add))!.Invoke(Producers.Property.GetValue(state), [producer]);
        ((ICollection<PubSubSubscriptionState>)Consumers.Property.GetValue(state)!).Add(new(GuidId.GetNewGuidId(), stream, grain));
        return state;
    }

    /// <summary>The producers in a <see cref="PubSubState"/> that has no subscriber.</summary>
    public static IEnumerable<(QualifiedStreamId Stream, GrainId Agent)> UnneededProducersOf(object state) =>
        ((IEnumerable<object>)Consumers.Property.GetValue(state)!).Any() ? [] : ((IEnumerable<object>)Producers.Property.GetValue(state)!)
            .Select(one => ((QualifiedStreamId)ProducerStream.Field.GetValue(one)!, (GrainId)ProducerAgent.Field.GetValue(one)!));

    /// <summary>Adds a subscriber to a registered stream, and waits until it has a cursor. Only on the agent's scheduler.</summary>
    /// <param name="agent">The pulling agent.</param>
    /// <param name="subscriber">The subscription.</param>
    /// <param name="first">The cursor's position, unless the subscriber has a position of its own.</param>
    public static Task AddSubscriberAsync(IGrainContext agent, PubSubSubscriptionState subscriber, StreamSequenceToken first) =>
        (Task)AddToAgent.Method.Invoke(
            agent, [subscriber.SubscriptionId, subscriber.Stream, subscriber.Consumer, subscriber.FilterData, first])!;
}
