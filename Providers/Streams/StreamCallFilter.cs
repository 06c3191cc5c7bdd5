using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;
using Quorleans.Providers.Streams.Delivery;

namespace Quorleans.Providers.Streams;

/// <summary>Observes three calls of Orleans' stream runtime, and passes all others on.</summary>
/// <remarks>
/// Orleans tells a provider neither why a delivery failed nor that a stream has a new subscriber. Without the reason, an unreachable
/// subscriber would look like a failing one and lose its order.
/// </remarks>
internal sealed class StreamCallFilter(IServiceProvider services) : IOutgoingGrainCallFilter, IIncomingGrainCallFilter
{
    /// <summary>Announces a new subscriber from the silo, because a client's user may lack the role to write the queue.</summary>
    public Task Invoke(IIncomingGrainCallContext context) =>
        context.MethodName == "RegisterConsumer" && IsOfOrleans(context) && context.Request.GetArgument(1) is QualifiedStreamId stream
        && services.GetKeyedService<IQueueAdapterFactory>(stream.ProviderName) is StreamAdapter adapter
            ? SubscribeAsync(context, adapter, stream.StreamId)
            : context.Invoke();

    /// <inheritdoc/>
    public Task Invoke(IOutgoingGrainCallContext context) => context.MethodName switch
    {
        "DeliverBatch" when IsOfOrleans(context) && DeliveriesOf(context.Request.GetArgument(2)) is [_, ..] deliveries =>
            DeliverAsync(context, deliveries),
        "GetSequenceToken" when IsOfOrleans(context) && QueueReceiver.Of(context.SourceContext) is { } receiver =>
            ShakeHandsAsync(context, receiver),
        _ => context.Invoke(),
    };

    private static bool IsOfOrleans(IGrainCallContext context) =>
        context.InterfaceMethod.DeclaringType?.Assembly == typeof(IBatchContainer).Assembly;

    private static Guid SubscriptionOf(IOutgoingGrainCallContext context) => ((GuidId)context.Request.GetArgument(0)!).Guid;

    private static StreamDelivery[] DeliveriesOf(object? batch) => batch switch
    {
        StreamDelivery one => [one],
        IBatchContainerBatch many => [.. many.BatchContainers.OfType<StreamDelivery>()],
        _ => [],
    };

    private static async Task DeliverAsync(IOutgoingGrainCallContext context, StreamDelivery[] deliveries)
    {
        StreamCursor cursor = deliveries[0].Cursor!;
        Guid subscription = SubscriptionOf(context);
        foreach (StreamDelivery delivery in deliveries) delivery.Address(subscription);
        cursor.BeginAttempt(subscription, context.TargetId);
        try
        {
            await context.Invoke();
        }
        catch (Exception e)
        {
            FailureKind kind = FailureRound.KindOf(e);
            // A subscriber whose own writes fail can report that as any exception.
            if (kind != FailureKind.Outage && QueueReceiver.Of(context.SourceContext) is { } receiver && !await receiver.IsStoreUpAsync())
                kind = FailureKind.Outage;
            cursor.Fail(kind, e);
            // Orleans ends the subscription after this exception, although a grain has only passed it on from a call of its own.
            if (e is ClientNotAvailableException && !context.TargetId.IsClient()) throw new OrleansException(e.Message, e);
            throw;
        }

        // A result is the subscriber's own position. It has not taken the events, and the agent replaces the cursor.
        if (context.Result is null) cursor.Confirm();
    }

    private static async Task ShakeHandsAsync(IOutgoingGrainCallContext context, QueueReceiver receiver)
    {
        Guid subscription = SubscriptionOf(context);
        receiver.Cache.BeginHandshake(subscription);
        bool isRepeated = false;
        try
        {
            await context.Invoke();
        }
        catch (Exception e) when (e is not ClientNotAvailableException || !context.TargetId.IsClient())
        {
            isRepeated = FailureRound.KindOf(e) != FailureKind.Subscriber;
            if (isRepeated) throw;
            // The agent would stop reading the queue while it repeats this call. The first delivery exchanges the positions, too.
            context.Result = null;
        }
        finally
        {
            receiver.Cache.EndHandshake(subscription, isRepeated);
        }
    }

    private static async Task SubscribeAsync(IIncomingGrainCallContext context, StreamAdapter adapter, StreamId stream)
    {
        await context.Invoke();
        await adapter.AnnounceSubscriberAsync(stream);
    }
}
