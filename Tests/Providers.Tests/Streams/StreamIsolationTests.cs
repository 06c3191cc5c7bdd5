using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Tests.Shared;
using static Quorleans.Providers.Tests.Streams.StreamCluster;

namespace Quorleans.Providers.Tests.Streams;

/// <summary>Whatever an event, a stream or a subscriber does, the other streams of its queue go on, and no event disappears.</summary>
[Collection(nameof(SharedStreams))]
[Slow]
public sealed class StreamIsolationTests(StreamCluster cluster)
{
    private readonly TaskCompletionSource _gate = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Calls that wait for the gate. One would time out if the queue had waited for its grain.
    private readonly List<Task> _waiting = [];

    // Each trouble returns its checks for the time when the queue is drained.
    private delegate Task<Func<Task>> Trouble(string provider, Random random);

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, Depth.Of(12))];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task OtherStreams_GoOn_AndEachEventIsDeliveredOrSetAside(int seed)
    {
        Random random = new(seed);
        string provider = seed % 2 == 0 ? Batched : Strict;
        Trouble[] troubles =
        [
            .. KeysOf(random).Select(key => (Trouble)((provider, _) => KeyAsync(provider, key.Stream, key.Fits))),
            ActivationThrowsAsync, ActivationHangsAsync, HandlerThrowsAsync, HandlerHangsAsync, SubscriberIsBusyAsync,
            EventIsUnreadableAsync, RecordIsGarbageAsync,
        ];
        random.Shuffle(troubles);
        (StreamId known, Inbox knownInbox) = NewListened();
        List<Func<Task>> checks = [];
        try
        {
            foreach (Trouble trouble in troubles)
            {
                checks.Add(await trouble(provider, random));
                (StreamId fresh, Inbox freshInbox) = NewListened();
                await Task.WhenAll(cluster.SendAsync(provider, known, checks.Count, 1), cluster.SendAsync(provider, fresh, 0, 1));
                await freshInbox.HasAsync(0);
                await knownInbox.HasAsync(Enumerable.Range(1, checks.Count));
            }
        }
        finally
        {
            _gate.SetResult();
        }

        await Task.WhenAll(_waiting);
        await cluster.DrainAsync(provider);
        foreach (Func<Task> check in checks) await check();
    }

    private static IEnumerable<(StreamId Stream, string[] Fits)> KeysOf(Random random)
    {
        byte[] bytes = new byte[16];
        random.NextBytes(bytes);
        Guid guid = new(bytes);
        string number = random.NextInt64(long.MinValue, long.MaxValue).ToString(CultureInfo.InvariantCulture);
        yield return (Of(guid.ToString("N")), ["by-string", "by-guid", "by-guid-compound"]);
        yield return (Of(number), ["by-string", "by-integer", "by-integer-compound"]);
        string[] texts = [guid.ToString("D"), $"{guid:N}0", $"{number}.5", $"{number}99999999", $" {number}", $"{number}+north/{{ä}}"];
        foreach (string text in texts.Append(guid + new string('x', 5000))) yield return (Of(text), ["by-string"]);
        yield return (StreamId.Create("keyed"u8, [0xFF, 0, .. bytes]), ["by-string"]);
        yield return (Of(""), []);

        static StreamId Of(string key) => StreamId.Create(KeyedGrain.Namespace, key);
    }

    private async Task<Func<Task>> KeyAsync(string provider, StreamId stream, string[] fits)
    {
        await cluster.SendAsync(provider, stream, 7, 1);
        return async () =>
        {
            QueueLog queue = cluster.QueueOf(provider);
            string text = stream.ToString();
            List<SetAsideRecord> failures = await queue.ListAsideAsync(long.MaxValue, CancellationToken.None)
                .Where(failure => failure.Stream == text[..Math.Min(text.Length, 1000)]).ToListAsync();
            string[] all = ["by-guid", "by-guid-compound", "by-integer", "by-integer-compound", "by-string"];
            Assert.Equal(all.Except(fits), failures.Select(static one => one.Subscriber.Split('/')[0]).Order(StringComparer.Ordinal));
            Assert.All(failures, static failure => Assert.Contains("no key of the implicit", failure.Error, StringComparison.Ordinal));
            Assert.All(fits, type => Assert.Equal([7], KeyedGrain.InboxOf(type, provider, stream).Numbers));
            foreach (SetAsideRecord failure in failures) await queue.DiscardAsync(failure, CancellationToken.None);
        };
    }

    private async Task<Func<Task>> ActivationThrowsAsync(string provider, Random random)
    {
        (StreamId stream, Inbox inbox) = NewListened();
        inbox.RefusesActivation = true;
        int count = random.Next(1, 4);
        await cluster.SendAsync(provider, stream, 0, count);
        return Expect(provider, stream, inbox, [], setAside: count);
    }

    private async Task<Func<Task>> ActivationHangsAsync(string provider, Random random)
    {
        (StreamId stream, Inbox inbox) = NewListened();
        inbox.Gate = _gate.Task;
        _waiting.Add(cluster.Client.GetGrain<INoteListenerGrain>(stream.GetKeyAsString()).Deactivate());
        int count = random.Next(1, 4);
        await cluster.SendAsync(provider, stream, 0, count);
        return Expect(provider, stream, inbox, Enumerable.Range(0, count), setAside: 0);
    }

    private async Task<Func<Task>> HandlerThrowsAsync(string provider, Random random)
    {
        (StreamId stream, Inbox inbox) = NewListened();
        int[] all = [.. Enumerable.Range(0, 8)], bad = [.. random.GetItems(all, 3).Distinct()];
        inbox.Handler = note => bad.Contains(note.Number) ? throw new InvalidDataException("No such product.") : Task.CompletedTask;
        foreach (int[] batch in all.Chunk(random.Next(1, 9)))
            await cluster.Get(provider, stream).OnNextBatchAsync(batch.Select(static number => Note.Of(number)));
        return Expect(provider, stream, inbox, all.Except(bad), bad.Length);
    }

    private async Task<Func<Task>> HandlerHangsAsync(string provider, Random random)
    {
        (StreamId stream, Inbox inbox) = NewListened();
        int hanging = random.Next(3);
        inbox.Handler = note => note.Number == hanging ? _gate.Task : Task.CompletedTask;
        await cluster.SendAsync(provider, stream, 0, 3);
        return Expect(provider, stream, inbox, [0, 1, 2], setAside: 0);
    }

    private async Task<Func<Task>> SubscriberIsBusyAsync(string provider, Random random)
    {
        (StreamId stream, (INoteGrain grain, Inbox inbox)) = (NewStream(), cluster.NewGrain());
        inbox.Gate = _gate.Task;
        _waiting.Add(grain.SubscribeAndWait(provider, stream));
        await Eventually.Holds("the grain has sent its event", async () =>
            (await cluster.QueueOf(provider).ReadStreamAsync(stream, 0, long.MaxValue - 1, CancellationToken.None)).Records.Count > 0);
        int count = random.Next(1, 4);
        await cluster.SendAsync(provider, stream, 1, count);
        return Expect(provider, stream, inbox, Enumerable.Range(0, count + 1), setAside: 0);
    }

    private async Task<Func<Task>> EventIsUnreadableAsync(string provider, Random random)
    {
        (StreamId stream, Inbox inbox) = NewListened();
        List<object> events = [Note.Of(0), Note.Of(1), Note.Of(2)];
        events.Insert(random.Next(4), new MovedOrder());
        await AppendAsync(provider, stream, events.Count, [], EventReaderTests.WriteAs("Shop.Deleted", events));
        return Expect(provider, stream, inbox, [0, 1, 2], setAside: 1);
    }

    private async Task<Func<Task>> RecordIsGarbageAsync(string provider, Random random)
    {
        byte[] garbage = [0xFF, .. random.GetItems<byte>([0, 1, 0x20, 0x7F, 0xE0, 0xFF], 20), (byte)'S'];
        byte[] good = cluster.Silos.First().GetRequiredService<Serializer>().SerializeToArray(new List<object> { Note.Of(0) });
        (StreamId stream, Inbox inbox) = NewListened();
        await AppendAsync(provider, stream, 1, garbage, good);
        await AppendAsync(provider, stream, 1, [], garbage);
        await cluster.SendAsync(provider, stream, 1, 1);
        return Expect(provider, stream, inbox, [1], setAside: 2);
    }

    private Task AppendAsync(string provider, StreamId stream, int count, byte[] context, byte[] events) => cluster.QueueOf(provider)
        .AppendAsync([StreamRecord.Create(stream, DateTimeOffset.UtcNow, count, context, events)], CancellationToken.None);

    private Func<Task> Expect(string provider, StreamId stream, Inbox inbox, IEnumerable<int> delivered, int setAside) => async () =>
    {
        Assert.Equal(delivered, inbox.Numbers.Distinct());
        Assert.Equal(setAside, (await cluster.ListAsideAsync(provider, stream)).Sum(static failure => failure.Events));
    };
}
