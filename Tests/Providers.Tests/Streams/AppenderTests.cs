using System.Threading.Channels;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Streams.Appending;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Providers.Tests.Clusters;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Streams;

/// <summary>A writer and its appender on a real store. The test carries the calls between them, so it can lose and delay them.</summary>
[Collection(nameof(SharedNode))]
[Slow]
public sealed class AppenderTests
{
    private readonly FakeTimeProvider _time = new(new DateTimeOffset(2027, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private readonly Wire _wire = new();
    private readonly LossyClerk _writerClerk, _appenderClerk;
    private readonly QueueWriter _writer, _appender;
    private readonly QueueLog _queue;

    public AppenderTests(OneNode node)
    {
        string name = $"shop/{Guid.NewGuid():N}";
        (_writerClerk, _appenderClerk, _queue) = (new(node.Clerk), new(node.Clerk), new(node.Clerk, name, 0, _time));
        StreamStore far = new(_writerClerk, name, 1, _time), near = new(_appenderClerk, name, 1, _time);
        _writer = new(far, far.Queues[0], KeyValueLimits.Default, new Forwarder(_wire, "shop", far));
        _appender = new(near, near.Queues[0], KeyValueLimits.Default);
    }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Batches_OfSeveralWriters_ShareOneTransaction()
    {
        await _appender.AppendAsync(Record(0));
        int before = _appenderClerk.Writes;
        TaskCompletionSource<Task> others = new();
        _appenderClerk.Writing = () =>
        {
            _appenderClerk.Writing = null;
            others.SetResult(Task.WhenAll(AppendForAsync(1, 2, 3), _appender.AppendAsync(Record(4)), AppendForAsync(2, 5)));
            return Task.CompletedTask;
        };
        await _appender.AppendAsync(Record(1));
        await await others.Task;
        Assert.Equal(before + 2, _appenderClerk.Writes);
        await HasAsync(0, 1, 2, 3, 4, 5);
    }

    [Theory]
    [InlineData(Loss.None)]
    [InlineData(Loss.Request)]
    [InlineData(Loss.Answer)]
    public async Task Record_IsAppendedOnce_IfTheAppenderDies(Loss ofItsTransaction)
    {
        await _appender.AppendAsync(Record(0));
        Task sent = _writer.AppendAsync(Record(1));
        Call call = await _wire.NextAsync();
        _appenderClerk.Lose(ofItsTransaction);
        ForwardOutcome expected = ofItsTransaction == Loss.None ? ForwardOutcome.Appended : ForwardOutcome.Unknown;
        Assert.Equal(expected, await _appender.AppendAsync(call.Batch));
        call.Response.SetException(new SiloUnavailableException());
        await Task.WhenAll(sent, _writer.AppendAsync(Record(2)));
        await HasAsync(0, 1, 2);
    }

    [Fact]
    public async Task Batch_OfAFrozenAppender_IsAppendedByItsWriter_AndNotAgainLater()
    {
        Task sent = _writer.AppendAsync(Record(1));
        Call call = await _wire.NextAsync();
        await Eventually.Holds("the writer gives up", () =>
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            return sent.IsCompleted;
        });
        await sent;
        Assert.Equal(ForwardOutcome.Declined, await _appender.AppendAsync(call.Batch));
        await HasAsync(1);
    }

    [Fact]
    public async Task Batch_WithAnUnknownOutcome_NeverFollowsALaterRecord()
    {
        Task sent = _writer.AppendAsync(Record(1));
        Call call = await _wire.NextAsync();
        _writerClerk.Lose(Loss.Request, Loss.Request);
        call.Response.SetException(new SiloUnavailableException());
        Assert.Equal(OperationOutcome.Unknown, await OutcomeOfAsync(sent));
        Assert.Equal(OperationOutcome.DidNotHappen, await OutcomeOfAsync(_writer.AppendAsync(Record(2))));
        await _writer.AppendAsync(Record(3));
        Assert.Equal(ForwardOutcome.Declined, await _appender.AppendAsync(call.Batch));
        await HasAsync(3);
    }

    [Fact]
    public async Task Writer_GetsTheStoresOwnError_IfItsAppenderIsRefused()
    {
        Task sent = _writer.AppendAsync(Record(1));
        Call call = await _wire.NextAsync();
        _writerClerk.IsFull = _appenderClerk.IsFull = true;
        call.Response.SetResult([await _appender.AppendAsync(call.Batch)]);
        QuorleansStorageException refusal = await Assert.ThrowsAsync<QuorleansStorageException>(() => sent);
        Assert.Equal((ClerkError.DiskFull, OperationOutcome.DidNotHappen), (refusal.Error, refusal.Outcome));
    }

    [Fact]
    public async Task Batch_WhoseReceiptWasDropped_HasAnUnknownOutcome_AndIsNotRepeated()
    {
        Task sent = _writer.AppendAsync(Record(1));
        Call call = await _wire.NextAsync();
        await _appender.AppendAsync(call.Batch);
        await Task.WhenAll(Enumerable.Range(1, Receipts.MostWriters).Select(writer => AppendForAsync(writer, 2)));
        call.Response.SetException(new SiloUnavailableException());
        Assert.Equal(OperationOutcome.Unknown, await OutcomeOfAsync(sent));
        await HasAsync([1, .. Enumerable.Repeat(2, Receipts.MostWriters)]);
    }

    [Fact]
    public void Receipts_AreStoredAsDocumented_AndOldOnesAreDropped()
    {
        Receipts first = new Receipts([]).With([new(7, 9)], DateTimeOffset.UnixEpoch);
        Receipts revoked = new([.. first.Value, .. Receipts.Revocation(new(8, 2))]);
        Assert.Equal(
            "00000000000000000000000000000000" + "07000000000000000900000000000000" + "0800000000000000FEFFFFFFFFFFFFFF",
            Convert.ToHexString(revoked.Value));
        Assert.Equal("00000000000000000900000000000000", Convert.ToHexString(revoked.With([], _time.GetUtcNow()).Value));
    }

    private static StreamRecord Record(int number) => StreamRecord.Create(StreamId.Create("orders", "ann"), default, 1, [], [(byte)number]);

    private static async Task<OperationOutcome> OutcomeOfAsync(Task sent) =>
        (await Assert.ThrowsAsync<QuorleansStorageException>(() => sent)).Outcome;

    private Task<ForwardOutcome> AppendForAsync(int writer, params int[] numbers) => _appender.AppendAsync(
        new ForwardedBatch(0, writer, SequenceClock.At(_time.GetUtcNow()) + writer, [.. numbers.Select(static one => Record(one).Value)]));

    private async Task HasAsync(params int[] numbers) => Assert.Equal(
        numbers, (await _queue.ReadAsync(0, long.MaxValue - 1, 1000, Cancel)).Select(static record => (int)record.Events.Span[0]));

    private sealed record Call(ForwardedBatch Batch, TaskCompletionSource<ForwardOutcome[]> Response);

    private sealed class Wire : IAppenderDirectory, IQueueAppenderGrain
    {
        private readonly Channel<Call> _calls = Channel.CreateUnbounded<Call>();

        public IQueueAppenderGrain FindRemote(ReadOnlySpan<byte> key) => this;

        public ValueTask<Call> NextAsync() => _calls.Reader.ReadAsync(Cancel);

        public Task<ForwardOutcome[]> Append(string provider, string layout, ForwardedBatch[] batches)
        {
            Call call = new(batches.Single(), new());
            _calls.Writer.TryWrite(call);
            return call.Response.Task;
        }
    }
}
