using System.Collections.Concurrent;
using System.Diagnostics;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Outbox;

[Collection(nameof(SharedMail))]
[Slow]
public sealed class TracingTests(MailCluster cluster)
{
    [Theory]
    [InlineData("create")]
    [InlineData("send")]
    public async Task Handler_ContinuesTheTraceOfTheRequest_ByTheConventionsForMessaging(string operation)
    {
        string name = Guid.NewGuid().ToString("N");
        ActivityTraceId trace = ActivityTraceId.CreateRandom();
        ConcurrentQueue<Activity> spans = [];
        using ActivitySource web = new(name);
        using ActivityListener listener = new()
        {
            ShouldListenTo = source =>
                source == web || source.Name is "Quorleans" || source.Name.Contains("Orleans", StringComparison.Ordinal),

            // Orleans' span of the delivery begins a trace of its own.
            Sample = (ref options) => options.Parent.TraceId == trace || options.Name.Contains("DeliverBatch", StringComparison.Ordinal)
                ? ActivitySamplingResult.AllDataAndRecorded
                : ActivitySamplingResult.None,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        TaskCompletionSource<ActivityTraceId?> inHandler = new(TaskCreationOptions.RunContinuationsAsynchronously);
        MailGrain.Handlers[name] = (_, _) => Task.FromResult(inHandler.TrySetResult(Activity.Current?.TraceId));
        await cluster.RunAsync(name, grain => grain.SubscribeAsync(name));

        using (web.StartActivity("GET /", ActivityKind.Server, new ActivityContext(trace, ActivitySpanId.CreateRandom(), default)))
            await cluster.RunAsync(
                name, grain => operation == "send" ? grain.Stream<int>(name).OnNextAsync(1) : grain.SendAsync(grain.Purse, 1));

        Assert.Equal(trace, await inHandler.Task.WaitAsync(Eventually.Timeout, TestContext.Current.CancellationToken));
        await Eventually.Holds("the handler's span has ended", () => spans.Any(static span => span.OperationName == "process mail"));
        Activity producer = Assert.Single(spans, span => span.OperationName == $"{operation} mail");
        Activity consumer = Assert.Single(spans, static span => span.OperationName == "process mail");
        Assert.Equal(
            (ActivityKind.Producer, ActivityKind.Consumer, producer.SpanId), (producer.Kind, consumer.Kind, consumer.ParentSpanId));
        Assert.Equal(producer.SpanId, Assert.Single(consumer.Links).Context.SpanId);
        Assert.Equal(["quorleans", "process", "mail"], ((string[])["system", "operation.type", "destination.name"])
            .Select(tag => consumer.GetTagItem($"messaging.{tag}")));
        Assert.DoesNotContain(consumer.Tags.Concat(producer.Tags), tag => tag.Value!.Contains(name, StringComparison.Ordinal));
    }
}
