using Quorleans.GrainInterfaces;
using Quorleans.Hosting;

namespace Quorleans.Clerk;

/// <summary>
/// A Clerk's direct connection to a node, for its reads and writes. A grain call wakes about twenty threads until its response arrives.
/// A request on this connection wakes four.
/// </summary>
internal sealed class ClientConnection : OutgoingConnection, INodeLink
{
    // An operation may wait for a majority or a slow disk, but a node answers the Clerk's probes at once.
    private static readonly TimeSpan LongestSilence = TimeSpan.FromSeconds(2);
    private readonly string _node;

    // The node limits its responses, by the cluster's largest value.
    private ClientConnection(DirectChannel channel, DirectTarget target)
        : base(channel, target.Time, () => LongestSilence + target.ReadPatience(), deliver: null, Array.MaxLength / 2) =>
        _node = target.Node;

    /// <summary>Connects to a node.</summary>
    /// <param name="target">The node.</param>
    /// <param name="cluster">The cluster's name.</param>
    /// <param name="credentials">The user, or null. It is sent only with TLS.</param>
    /// <param name="cancellationToken">Cancels the attempt.</param>
    /// <inheritdoc cref="Dialer.ConnectAsync"/>
    public static async Task<ClientConnection?> ConnectAsync(
        DirectTarget target, string cluster, ClusterCredentials? credentials, CancellationToken cancellationToken)
    {
        ClientConnection? connection = await Dialer.ConnectAsync(
            target, DirectProtocol.ClientGreeting.ToArray(), channel => new ClientConnection(channel, target), cancellationToken)
            .ConfigureAwait(false);
        if (connection is null) return null;
        try
        {
            byte[] hello = ClientCodec.Hello(cluster, target.Node, target.Certificates is null ? null : credentials?.Text);
            byte[] welcome = await connection.SendAsync(hello).WaitAsync(cancellationToken).ConfigureAwait(false);
            if (welcome.Length > 0) return connection;
            if (!connection.IsOpen) return null;
        }
        catch (OperationCanceledException)
        {
            connection.Close();
            throw;
        }

        connection.Close();
        throw new DirectConnectionException($"it is not {target.Node} of the cluster '{cluster}'") { IsOtherNode = true };
    }

    /// <inheritdoc/>
    public async Task<Task<SubmitReply>[]> SubmitAsync(SubmitRequests request)
    {
        byte[][] frames = new byte[request.Batches.Length][];
        for (int i = 0; i < frames.Length; i++) frames[i] = ClientCodec.Encode(request.Groups[i], request.Batches[i]);
        byte[][] responses = await SendBatchAsync(frames).ConfigureAwait(false);
        Task<SubmitReply>[] replies = new Task<SubmitReply>[responses.Length];
        for (int i = 0; i < replies.Length; i++)
        {
            byte[] response = Received(responses[i]);
            bool isLate = ClientCodec.TryReadLate(response, out long ticket);
            replies[i] = isLate ? AwaitAsync(ticket) : Task.FromResult(ClientCodec.Read(response));
        }

        return replies;
    }

    /// <summary>Requests a reply for which the node has sent a ticket.</summary>
    public async Task<SubmitReply> AwaitAsync(long ticket) =>
        ClientCodec.Read(Received(await SendAsync(ClientCodec.Ask(ticket)).ConfigureAwait(false)));

    private byte[] Received(byte[] response) =>
        response.Length > 0 ? response : throw new IOException($"The connection to node {_node} ended before it answered.");
}
