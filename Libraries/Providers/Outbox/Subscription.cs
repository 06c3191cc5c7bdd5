using System.Text;
using Orleans.Streams;
using Quorleans.Providers.Streams;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Outbox;

/// <summary>A subscription with an inbox, in one activation.</summary>
/// <param name="provider">The stream's provider.</param>
/// <param name="stream">The stream.</param>
/// <param name="rewinds">Whether the grain has asked for a position, which may lie before the subscription's first event.</param>
/// <param name="list">Lists the grain's current subscriptions to the stream.</param>
internal sealed class Subscription(StreamAdapter provider, StreamId stream, bool rewinds, Func<Task<Guid[]>> list)
{
    private Dictionary<Guid, bool>? _runsBeside;

    public StreamAdapter Provider => provider;

    /// <summary>The queue. It is final from the first delivery on, which brings the stored number of queues.</summary>
    public QueueOutbox Queue => provider.QueueOf(stream);

    public StreamId Stream => stream;

    public bool Rewinds => rewinds;

    /// <summary>Whether the grain has declared its handler's type as a filter.</summary>
    public bool IgnoresOtherTypes { get; set; }

    /// <summary>Orleans' id. It is set before the first event.</summary>
    public Guid Id { get; set; }

    /// <summary>The end of the key of the stream's ranges.</summary>
    public byte[] StreamHash => field ??= Encoding.ASCII.GetBytes(Queue.InboxNameOf(stream));

    /// <summary>Its id in <see cref="InboxMarks"/>.</summary>
    public MarkId Mark => field == default ? field = MarkId.Of(Queue.Prefix.Span, [.. Id.ToByteArray(), .. stream.FullKey.Span]) : field;

    /// <summary>Resumes it with the function that gets each delivery.</summary>
    public Task<StreamSubscriptionHandle<T>> ResumeAsync<T>(
        StreamSubscriptionHandle<T> handle, Func<T, EventPosition, Task> deliver, StreamSequenceToken? token)
    {
        Id = handle.HandleId;
        return handle.ResumeAsync((item, at) => deliver(item, new(at!.SequenceNumber, at.EventIndex)), token);
    }

    /// <summary>Begins it with the function that gets each delivery.</summary>
    public async Task<StreamSubscriptionHandle<T>> SubscribeAsync<T>(
        IAsyncStream<T> source, Func<T, EventPosition, Task> deliver, StreamSequenceToken? token)
    {
        // A reentrant grain may get the first event before it has the handle.
        TaskCompletionSource subscribed = new();
        try
        {
            StreamSubscriptionHandle<T> handle = await source.SubscribeAsync(async (item, at) =>
            {
                await subscribed.Task;
                await deliver(item, new(at!.SequenceNumber, at.EventIndex));
            }, token!);
            Id = handle.HandleId;
            subscribed.SetResult();
            return handle;
        }
        finally
        {
            subscribed.TrySetCanceled();
        }
    }

    /// <summary>Whether the grain has both this subscription and another one. Only on the grain's scheduler.</summary>
    public async Task<bool> RunsBesideAsync(Guid other)
    {
        if ((_runsBeside ??= []).TryGetValue(other, out bool known)) return known;
        Guid[] all = await list();
        return _runsBeside[other] = all.Contains(other) && all.Contains(Id);
    }

    /// <summary>Whether <see cref="RunsBesideAsync"/> has said so.</summary>
    public bool IsKnownToRunBeside(Guid other) => _runsBeside?.GetValueOrDefault(other) == true;
}
