using System.Collections.Concurrent;
using System.Security.Cryptography;
using Orleans.Streams;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Streams;

/// <summary>An event.</summary>
[GenerateSerializer, Alias("tests.Note")]
public sealed class Note
{
    [Id(0)]
    public int Number { get; set; }

    [Id(1)]
    public byte[] Padding { get; set; } = [];

    public static Note Of(int number, int bytes = 0) => new() { Number = number, Padding = RandomNumberGenerator.GetBytes(bytes) };
}

/// <summary>Everything that a subscriber got. It outlives the subscriber's activations.</summary>
public sealed class Inbox : IAsyncObserver<Note>, IAsyncBatchObserver<Note>
{
    private static readonly ConcurrentDictionary<string, Inbox> All = [];
    private readonly ConcurrentQueue<(int Number, StreamSequenceToken Token)> _received = [];
    private int _attempts;

    /// <summary>Runs before an event counts as received.</summary>
    public Func<Note, Task> Handler { get; set; } = static _ => Task.CompletedTask;

    public ConcurrentQueue<Exception> Errors { get; } = [];

    public ConcurrentQueue<int> BatchSizes { get; } = [];

    /// <summary>The token with which a grain resumes when it is activated.</summary>
    public StreamSequenceToken? Stored { get; set; }

    public bool RefusesActivation { get; set; }

    /// <summary>An activation, or <see cref="INoteGrain.SubscribeAndWait"/>, ends only after this task.</summary>
    public Task Gate { get; set; } = Task.CompletedTask;

    public int Attempts => Volatile.Read(ref _attempts);

    public int[] Numbers => [.. _received.Select(static one => one.Number)];

    public static Inbox Of(string name) => All.GetOrAdd(name, static _ => new Inbox());

    public StreamSequenceToken TokenOf(int number) => _received.First(one => one.Number == number).Token;

    /// <summary>Waits for the last of these numbers, and checks that exactly these have arrived.</summary>
    public async Task HasAsync(params IEnumerable<int> expected)
    {
        int[] numbers = [.. expected];
        await Eventually.Holds(
            $"the event {numbers[^1]} arrives", () => _received.Count >= numbers.Length || Numbers.Contains(numbers[^1]));
        Assert.Equal(numbers, Numbers);
    }

    public async Task OnNextAsync(Note item, StreamSequenceToken? token = null)
    {
        Interlocked.Increment(ref _attempts);
        await Handler(item);
        _received.Enqueue((item.Number, token!));
        // No other subscriber may see this.
        item.Number = -1;
    }

    public async Task OnNextAsync(IList<SequentialItem<Note>> items)
    {
        BatchSizes.Enqueue(items.Count);
        foreach (SequentialItem<Note> item in items) await OnNextAsync(item.Item, item.Token);
    }

    public Task OnCompletedAsync() => Task.CompletedTask;

    public Task OnErrorAsync(Exception ex)
    {
        Errors.Enqueue(ex);
        return Task.CompletedTask;
    }
}
