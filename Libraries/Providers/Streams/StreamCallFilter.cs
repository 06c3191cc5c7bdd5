using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization.Invocation;
using Orleans.Streams;
using Quorleans.Providers.Outbox;
using Quorleans.Providers.Streams.Delivery;
using Quorleans.Providers.Streams.Subscribers;
using Quorleans.Providers.Updates;
using static Quorleans.Providers.Streams.OrleansInternals;

namespace Quorleans.Providers.Streams;

/// <summary>Observes some calls of Orleans' stream runtime, and gives the calls of grains with states an identity.</summary>
/// <remarks>
/// Orleans tells a provider neither why a delivery failed nor that a stream has a new subscriber. Without the reason, an unreachable
/// subscriber would look like a failing one and lose its order.
/// </remarks>
internal sealed class StreamCallFilter(IServiceProvider services) : IOutgoingGrainCallFilter, IIncomingGrainCallFilter
{
    private static readonly TimeSpan LongWait = TimeSpan.FromSeconds(1);

    /// <inheritdoc/>
    public Task Invoke(IIncomingGrainCallContext context) => context.MethodName switch
    {
        RegisterConsumer when Declares(context) && context.Request.GetArgument(1) is QualifiedStreamId stream
            && services.GetKeyedService<IQueueAdapterFactory>(stream.ProviderName) is StreamAdapter adapter =>
            SubscribeAsync(context, adapter, stream.StreamId),
        AddSubscriber when Declares(context) && QueueReceiver.Of(context.TargetContext) is { } receiver => AddAsync(context, receiver),
        DeliverBatch when Declares(context) && DeliveriesOf(context.Request.GetArgument(2)) is [_, ..] deliveries =>
            StreamTracing.ProcessAsync(
            ((QualifiedStreamId)context.Request.GetArgument(1)!).ProviderName, deliveries,
            () => ReceiveAsync(context, deliveries)),
        _ => OutboxStateFactory.InvokeAsync(context),
    };

    /// <inheritdoc/>
    public Task Invoke(IOutgoingGrainCallContext context) => context.MethodName switch
    {
        DeliverBatch when Declares(context) && DeliveriesOf(context.Request.GetArgument(2)) is [_, ..] deliveries =>
            DeliverAsync(context, deliveries),
        GetSequenceToken or ErrorInStream when Declares(context) && SubscriberClasses.HasNoKey(context.TargetId) => Skip(context),
        GetSequenceToken when Declares(context) && QueueReceiver.Of(context.SourceContext) is { } receiver =>
            ShakeHandsAsync(context, receiver),
        _ => context.Invoke(),
    };

    private Task ReceiveAsync(IIncomingGrainCallContext context, StreamDelivery[] deliveries)
    {
        string provider = ((QualifiedStreamId)context.Request.GetArgument(1)!).ProviderName;
        if (deliveries[0].Queues > 0 && services.GetKeyedService<IQueueAdapterFactory>(provider) is StreamAdapter adapter)
            adapter.Queues.Adopt(deliveries[0].Queues);
        DeadLetters? letters = DeadLetters.For(context.TargetContext, deliveries);
        if (deliveries[0].AsksForUntaken) return ReceiveTimedAsync(context, deliveries, letters);
        return letters?.DeliverAsync(context, deliveries, OutboxStateFactory.InvokeAsync) ?? OutboxStateFactory.InvokeAsync(context);
    }

    // Orleans reports a success for an event that no handler has got, for its type or because the subscription has ended. Only the
    // queue's reader knows whether another subscriber takes such an event, so it decides about the dead letter.
    private static async Task ReceiveTimedAsync(IIncomingGrainCallContext context, StreamDelivery[] deliveries, DeadLetters? letters)
    {
        int reads = deliveries[0].Reads;
        bool hasKept = false;
        if (letters is null) await OutboxStateFactory.InvokeAsync(context);
        else hasKept = await letters.DeliverAsync(context, deliveries, OutboxStateFactory.InvokeAsync);
        if (hasKept || context.Result is not null) return;
        bool hasHandler = deliveries[0].Reads != reads;
        long[] untaken =
            [.. deliveries.Where(one => one.IsTimed && (!hasHandler || one.Skipped.Count > 0)).Select(static one => one.First.Sequence)];
        if (untaken.Length > 0) context.Result = ToHandshake(new UntakenToken { Records = untaken });
    }

    private static Task Skip(IGrainCallContext context)
    {
        context.Result = null;
        return Task.CompletedTask;
    }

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
        QueueReceiver receiver =
            QueueReceiver.Of(context.SourceContext) ?? throw new SiloUnavailableException("The queue's reader has stopped.");
        deliveries[0].Queues = receiver.Queues;
        deliveries[0].AsksForUntaken = Array.Exists(deliveries, static one => one.IsTimed);
        GrainType type = context.TargetId.Type;
        long start = Stopwatch.GetTimestamp();
        await receiver.Windows.EnterAsync(context.TargetId);
        // The wait counts against the round's time, which is meant for the subscriber's own attempts.
        bool hasWaited = Stopwatch.GetElapsedTime(start) > LongWait, hasTimedOut = false;
        try
        {
            if (hasWaited && receiver.Cache.IsStopping) throw new SiloUnavailableException("The queue's reader is stopping.");
            ClassState state = receiver.Registrar.Check(type);
            if (state == ClassState.Down) throw new SiloUnavailableException($"No running silo has the grain class '{type}'.");
            if (state == ClassState.Removed) await Skip(context);
            else if (!SubscriberClasses.HasNoKey(context.TargetId)) await CallSubscriberAsync(context, deliveries, receiver.Cache);
            else if (await receiver.SetAsideAsync(cursor, subscription, receiver.Registrar.ExplainKey(type, cursor.Stream)))
                await Skip(context);
            else throw new SiloUnavailableException("The events cannot be set aside yet.");
        }
        catch (Exception e)
        {
            // Orleans has no exception type for a class without a silo. A subscriber whose own writes fail can throw anything, too.
            FailureKind kind = FailureRound.KindOf(e);
            hasTimedOut = kind == FailureKind.Timeout;
            if (kind != FailureKind.Outage
                && (hasWaited || receiver.Registrar.Check(type) == ClassState.Down || !await receiver.IsStoreUpAsync()))
            {
                kind = FailureKind.Outage;
            }

            cursor.Fail(kind, e);
            // Orleans ends the subscription after this exception, although a grain has only passed it on from a call of its own.
            if (e is ClientNotAvailableException && !context.TargetId.IsClient()) throw new OrleansException(e.Message, e);
            throw;
        }
        finally
        {
            receiver.Windows.Leave(context.TargetId, hasTimedOut);
        }

        // A result is the subscriber's own position. It has not taken the events, and the agent replaces the cursor.
        if (context.Result is null) cursor.Confirm();
    }

    private static async Task CallSubscriberAsync(IOutgoingGrainCallContext context, StreamDelivery[] deliveries, QueueCache cache)
    {
        await context.Invoke();
        long[] untaken = (PositionIn(context.Result) as UntakenToken)?.Records ?? [];
        if (untaken.Length > 0) context.Result = null;
        if (context.Result is not null) return;
        foreach (StreamDelivery delivery in deliveries)
            if (delivery.IsTimed && !untaken.Contains(delivery.First.Sequence)) cache.NoteTaken(delivery.First.Sequence);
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

    private static Task AddAsync(IIncomingGrainCallContext context, QueueReceiver receiver)
    {
        IInvokable call = context.Request;
        PubSubSubscriptionState subscription =
            new((GuidId)call.GetArgument(0)!, (QualifiedStreamId)call.GetArgument(1)!, (GrainId)call.GetArgument(2)!);
        subscription.AddFilter((string?)call.GetArgument(3));
        return receiver.Registrar.TryDefer(subscription) ? Skip(context) : context.Invoke();
    }

    // The silo announces the subscriber, because a client's user may lack the role to write the queue.
    private static async Task SubscribeAsync(IIncomingGrainCallContext context, StreamAdapter adapter, StreamId stream)
    {
        await context.Invoke();
        await adapter.AnnounceSubscriberAsync(stream, ((GuidId)context.Request.GetArgument(0)!).Guid);
    }
}
