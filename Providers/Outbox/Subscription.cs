using System.Security.Cryptography;
using System.Text;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Outbox;

/// <summary>A subscription with an inbox, in one activation.</summary>
/// <param name="queue">The stream's queue.</param>
/// <param name="stream">The stream.</param>
/// <param name="rewinds">Whether the grain has asked for a position, which may lie before the subscription's first event.</param>
/// <param name="list">Lists the grain's current subscriptions to the stream.</param>
internal sealed class Subscription(QueueOutbox queue, StreamId stream, bool rewinds, Func<Task<Guid[]>> list)
{
    private Dictionary<Guid, bool>? _runsBeside;

    public QueueOutbox Queue => queue;

    public StreamId Stream => stream;

    public bool Rewinds => rewinds;

    /// <summary>Orleans' id. It is set before the first event.</summary>
    public Guid Id { get; set; }

    /// <summary>The end of the key of the stream's ranges.</summary>
    public byte[] StreamHash => field ??=
        Encoding.ASCII.GetBytes(Convert.ToHexString(SHA256.HashData([.. queue.Prefix.Span, .. stream.FullKey.Span]), 0, 16));

    /// <summary>Its id in <see cref="InboxMarks"/>.</summary>
    public MarkId Mark => field == default ? field = MarkId.Of(queue.Prefix.Span, [.. Id.ToByteArray(), .. stream.FullKey.Span]) : field;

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
