using System.Diagnostics;
using System.Globalization;
using Quorleans.Providers.Streams.Delivery;

namespace Quorleans.Providers.Streams;

/// <summary>The spans of events, by OpenTelemetry's conventions for messaging. They name a stream's namespace, but never its key.</summary>
/// <remarks>An event's request context has the span that created it, so its handler continues the producer's trace.</remarks>
internal static class StreamTracing
{
    // Orleans' own propagation uses the names of W3C, and overwrites them in the call that delivers the event.
    private const string ParentKey = "quorleans.traceparent", StateKey = "quorleans.tracestate";
    private const string OrleansParentKey = "traceparent", OrleansStateKey = "tracestate";
    private static readonly ActivitySource Source = new("Quorleans");

    /// <summary>Whether a listener may want spans.</summary>
    public static bool IsObserved => Source.HasListeners();

    /// <summary>Starts the span of <c>AddToOutbox</c>.</summary>
    public static Activity? StartCreate(string provider, StreamId stream) =>
        Start("create", ActivityKind.Producer, provider, stream, default);

    /// <summary>Runs <c>OnNextAsync</c> in a span.</summary>
    public static Task SendAsync(string provider, StreamId stream, int count, Func<Task> send) =>
        RunAsync(() => Counted(Start("send", ActivityKind.Producer, provider, stream, default), count), send);

    /// <summary>Puts the current span into an event's request context, in place of earlier ones.</summary>
    public static Dictionary<string, object>? Inject(Dictionary<string, object>? context)
    {
        foreach (string key in (string[])[ParentKey, StateKey]) context?.Remove(key);
        if (Activity.Current is not { IdFormat: ActivityIdFormat.W3C, Id: { } id } span) return context;
        (context ??= [])[ParentKey] = id;
        if (span.TraceStateString is { } state) context[StateKey] = state;
        return context;
    }

    /// <summary>Runs a delivery in a span of the producer's trace.</summary>
    public static Task ProcessAsync(string provider, StreamDelivery[] deliveries, Func<Task> deliver) =>
        !IsObserved && RequestContext.Get(ParentKey) is null ? deliver() : RunAsync(() => StartProcess(provider, deliveries), deliver);

    private static Activity? StartProcess(string provider, StreamDelivery[] deliveries)
    {
        (string? parent, string? state) = (RequestContext.Get(ParentKey) as string, RequestContext.Get(StateKey) as string);
        RequestContext.Remove(ParentKey);
        RequestContext.Remove(StateKey);
        if (deliveries.Sum(static delivery => delivery.Count) is not (> 0 and var count)) return null;
        ActivityContext creation = ActivityContext.TryParse(parent, state, isRemote: true, out ActivityContext parsed) ? parsed : default;
        Activity? span = Counted(Start("process", ActivityKind.Consumer, provider, deliveries[0].StreamId, creation), count);
        if (deliveries is [{ SequenceToken.SequenceNumber: var sequence }])
            span?.SetTag("messaging.message.id", sequence.ToString(CultureInfo.InvariantCulture));

        // Orleans' filter may run after this one. Its span must then be in the same trace.
        if (parent is not null && RequestContext.Get(OrleansParentKey) is not null)
        {
            RequestContext.Set(OrleansParentKey, span?.Id ?? parent);
            if (state is not null) RequestContext.Set(OrleansStateKey, state);
        }

        return span;
    }

    private static Activity? Start(string operation, ActivityKind kind, string provider, StreamId stream, ActivityContext parent)
    {
        if (!IsObserved) return null;
        string destination = stream.GetNamespace() ?? provider;
        KeyValuePair<string, object?>[] tags =
        [
            new("messaging.system", "quorleans"), new("messaging.operation.name", operation), new("messaging.operation.type", operation),
            new("messaging.destination.name", destination), new("messaging.quorleans.provider", provider),
        ];
        return Source.StartActivity(
            $"{operation} {destination}", kind, parent, tags, parent == default ? null : [new ActivityLink(parent)]);
    }

    private static Activity? Counted(Activity? span, int count) => count > 1 ? span?.SetTag("messaging.batch.message_count", count) : span;

    private static async Task RunAsync(Func<Activity?> start, Func<Task> work)
    {
        using Activity? span = start();
        try
        {
            await work();
        }
        catch (Exception e)
        {
            span?.SetTag("error.type", e.GetType().FullName).SetStatus(ActivityStatusCode.Error);
            throw;
        }
    }
}
