using Quorleans.Clerk;
using Quorleans.Raft.Node;

namespace Quorleans.Hosting;

/// <summary>The receiving side of another node's direct connection: passes Raft's requests to this process's node.</summary>
/// <param name="channel">The connection, after the peer's greeting.</param>
/// <param name="service">Has the node.</param>
internal sealed class RaftSession(DirectChannel channel, PeerService service)
    : DirectConnection(channel, NodeTransport.Deliver), IAnswerSink
{
    /// <inheritdoc/>
    public void Answer(long number, byte[] answer) => Write(number, answer);

    /// <inheritdoc/>
    protected override void Take(long number, byte[][] frames)
    {
        if (service.Raft is not { } raft) Write(number, Refuse(frames));
        else if (frames.Length == 1) raft.Handle(frames[0], number, this);
        else _ = HandleBatchAsync(raft, number, frames);
    }

    private static byte[][] Refuse(byte[][] frames) => Array.ConvertAll(frames, static _ => Array.Empty<byte>());

    private async Task HandleBatchAsync(RaftNode raft, long number, byte[][] frames)
    {
        Task<byte[][]> responses = raft.HandleBatchAsync(frames);
        await ((Task)responses).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Write(number, responses.IsCompletedSuccessfully ? responses.Result : Refuse(frames));
    }
}
