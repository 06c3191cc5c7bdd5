using System.Text;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.Grains.Raft;
using Quorleans.Raft.Node;

namespace Quorleans.Hosting;

/// <summary>
/// The receiving side of a <see cref="ClientConnection"/>: checks the user's role for each request, as <see cref="CallGuard"/> does for
/// grain calls, and passes the request to this process's node.
/// </summary>
/// <param name="channel">The connection, after the client's greeting.</param>
/// <param name="hellos">Each <see cref="ClientCodec.Hello"/> for this node. Clients of another node or cluster are refused.</param>
/// <param name="service">Has the node and the users.</param>
/// <param name="isNode">Whether the client has a node's certificate, which needs no user.</param>
internal sealed class ClientSession(DirectChannel channel, byte[][] hellos, PeerService service, bool isNode)
    : DirectConnection(channel, NodeTransport.Deliver)
{
    // Copying more would delay the node's event loop, which answers small requests itself.
    private const int LargeBytes = 64 << 10;

    // Requests stay in memory while the slow hash of a password is computed. Each counts with the size of its state, too.
    private const int MaximumWaitingBytes = 32 << 20, RequestBytes = 16 << 10;
    private const int MaximumCredentialsBytes = 8 << 10;

    private static readonly SubmitReply Starting = new(OutcomeStatus.Unavailable, default) { Error = "This node is still starting." };
    private static readonly SubmitReply Malformed = new(OutcomeStatus.Invalid, default) { Error = "The request is malformed." };
    private static readonly SubmitReply Checking = new(OutcomeStatus.Busy, default) { Error = "This node is checking the password." };
    private bool _isWelcome;
    private string? _credentials, _user;
    private int _waitingBytes;

    /// <inheritdoc/>
    protected override void Take(long number, byte[][] frames)
    {
        if (!_isWelcome) Write(number, Welcome(frames) ?? []);
        // The peer port opens before the node has read the users. Until then it cannot tell whether a client needs one.
        else if (service.Node() is not { } node || (!isNode && service.Users is { Secret: null }))
            WriteAll(number, frames.Length, Starting);
        else if (Volatile.Read(ref _waitingBytes) > MaximumWaitingBytes) WriteAll(number, frames.Length, Checking);
        else _ = RespondAsync(node, number, frames);
    }

    // The node may have logged the batch.
    private static SubmitReply Failed(Exception cause) => new(OutcomeStatus.Unknown, default) { Error = cause.Message };

    private byte[]? Welcome(byte[][] frames)
    {
        if (frames is not [var frame] || Array.Find(hellos, known => frame.AsSpan().StartsWith(known)) is not { } hello) return null;
        if (frame.Length > hello.Length + MaximumCredentialsBytes) return null;
        _credentials = frame.Length == hello.Length ? null : Encoding.UTF8.GetString(frame.AsSpan(hello.Length));
        _user = NodeGrain.NameOf(_credentials);
        _isWelcome = true;
        return hello;
    }

    private async Task RespondAsync(NodeService node, long number, byte[][] frames)
    {
        try
        {
            SubmitReplies response = frames is [var frame] && ClientCodec.TryReadQuestion(frame, out long ticket)
                ? await TakeLateAsync(node, ticket, frame.Length).ConfigureAwait(false)
                : await SubmitAsync(node, frames).ConfigureAwait(false);
            if (response.Replies.Sum(static reply => reply?.Result.Length ?? 0) > LargeBytes) await Task.Yield();
            byte[][] encoded = new byte[frames.Length][];
            for (int i = 0, late = 0; i < encoded.Length; i++)
                encoded[i] = response.Replies[i] is { } reply ? ClientCodec.Encode(reply) : ClientCodec.Late(response.Tickets[late++]);
            Write(number, encoded);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            WriteAll(number, frames.Length, Failed(e));
        }
    }

    private async Task<SubmitReplies> SubmitAsync(NodeService node, byte[][] frames)
    {
        SubmitRequests requests = new(new string[frames.Length], new SubmitRequest[frames.Length]);
        (bool isGood, int bytes) = (true, 0);
        for (int i = 0; i < frames.Length; i++)
        {
            isGood &= ClientCodec.TryRead(frames[i], out requests.Groups[i], out requests.Batches[i]);
            bytes += frames[i].Length;
        }

        if ((isGood ? await RefuseAsync(CallGuard.RoleOf(requests), bytes).ConfigureAwait(false) : Malformed) is { } refusal)
            return new SubmitReplies([.. Enumerable.Repeat(refusal, frames.Length)], []);
        return node.LateReplies.Pack(await node.Submissions.SubmitAsync(requests).ConfigureAwait(false), _user);
    }

    private async Task<SubmitReplies> TakeLateAsync(NodeService node, long ticket, int bytes)
    {
        SubmitReply? refusal = await RefuseAsync(CallGuard.RoleOfLateReplies, bytes).ConfigureAwait(false);
        return new SubmitReplies([refusal ?? await node.LateReplies.TakeAsync(ticket, _user).ConfigureAwait(false)], []);
    }

    /// <summary>Checks the user against the current list, so that a removal or a new role applies to open connections.</summary>
    /// <returns>The refusal; null if the request is allowed.</returns>
    private async ValueTask<SubmitReply?> RefuseAsync(UserRole needed, int bytes)
    {
        if (isNode || service.Users is not { HasUsers: true } users) return null;
        Interlocked.Add(ref _waitingBytes, bytes + RequestBytes);
        try
        {
            return await users.RefuseAsync(_credentials, needed).ConfigureAwait(false) is { } reason ? CallGuard.Forbid(reason) : null;
        }
        finally
        {
            Interlocked.Add(ref _waitingBytes, -bytes - RequestBytes);
        }
    }

    private void WriteAll(long number, int count, SubmitReply reply) =>
        Write(number, [.. Enumerable.Repeat(ClientCodec.Encode(reply), count)]);
}
