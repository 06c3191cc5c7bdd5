using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.Options;

namespace Quorleans.Providers.SignalR;

/// <summary>
/// SignalR's view of the backplane. It serializes each message with the hub's protocols, so arguments never meet Orleans' serializer.
/// </summary>
/// <typeparam name="THub">The hub.</typeparam>
internal sealed class QuorleansHubLifetimeManager<THub> : HubLifetimeManager<THub>
    where THub : Hub
{
    private static readonly string Name = typeof(THub).FullName!;
    private readonly HubExchange _exchange;
    private readonly LocalHub _local;
    private readonly IHubProtocol[] _protocols;

    public QuorleansHubLifetimeManager(
        HubExchange exchange, IHubProtocolResolver resolver, IOptions<HubOptions> common, IOptions<HubOptions<THub>> own)
    {
        (_exchange, _local) = (exchange, exchange.GetHub(Name));
        string[] names = [.. own.Value.SupportedProtocols ?? common.Value.SupportedProtocols ?? []];
        _protocols = [.. names.Select(name => resolver.GetProtocol(name, names)).OfType<IHubProtocol>().Distinct()];
    }

    /// <inheritdoc/>
    public override async Task OnConnectedAsync(HubConnectionContext connection)
    {
        await _exchange.JoinAsync(CancellationToken.None).ConfigureAwait(false);
        _local.Add(connection);
    }

    /// <inheritdoc/>
    public override Task OnDisconnectedAsync(HubConnectionContext connection)
    {
        _local.Remove(connection.ConnectionId);
        _exchange.Results.Disconnect(connection.ConnectionId);
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public override Task SendAllAsync(string methodName, object?[] args, CancellationToken cancellationToken = default) =>
        SendAsync(FrameKind.All, [], [], methodName, args, cancellationToken);

    /// <inheritdoc/>
    public override Task SendAllExceptAsync(
        string methodName, object?[] args, IReadOnlyList<string> excludedConnectionIds, CancellationToken cancellationToken = default) =>
        SendAsync(FrameKind.All, [], excludedConnectionIds, methodName, args, cancellationToken);

    /// <inheritdoc/>
    public override Task SendConnectionAsync(
        string connectionId, string methodName, object?[] args, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        return SendAsync(FrameKind.Connections, [connectionId], [], methodName, args, cancellationToken);
    }

    /// <inheritdoc/>
    public override Task SendConnectionsAsync(
        IReadOnlyList<string> connectionIds, string methodName, object?[] args, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(connectionIds);
        return SendAsync(FrameKind.Connections, connectionIds, [], methodName, args, cancellationToken);
    }

    /// <inheritdoc/>
    public override Task SendGroupAsync(
        string groupName, string methodName, object?[] args, CancellationToken cancellationToken = default) =>
        SendGroupExceptAsync(groupName, methodName, args, [], cancellationToken);

    /// <inheritdoc/>
    public override Task SendGroupExceptAsync(
        string groupName, string methodName, object?[] args, IReadOnlyList<string> excludedConnectionIds,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(groupName);
        return SendAsync(FrameKind.Groups, [groupName], excludedConnectionIds, methodName, args, cancellationToken);
    }

    /// <inheritdoc/>
    public override Task SendGroupsAsync(
        IReadOnlyList<string> groupNames, string methodName, object?[] args, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(groupNames);
        return SendAsync(FrameKind.Groups, groupNames, [], methodName, args, cancellationToken);
    }

    /// <inheritdoc/>
    public override Task SendUserAsync(string userId, string methodName, object?[] args, CancellationToken cancellationToken = default) =>
        SendAsync(FrameKind.Users, [userId], [], methodName, args, cancellationToken);

    /// <inheritdoc/>
    public override Task SendUsersAsync(
        IReadOnlyList<string> userIds, string methodName, object?[] args, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(userIds);
        return SendAsync(FrameKind.Users, userIds, [], methodName, args, cancellationToken);
    }

    /// <inheritdoc/>
    public override Task AddToGroupAsync(string connectionId, string groupName, CancellationToken cancellationToken = default) =>
        ChangeGroupAsync(FrameKind.AddToGroup, connectionId, groupName, cancellationToken);

    /// <inheritdoc/>
    public override Task RemoveFromGroupAsync(string connectionId, string groupName, CancellationToken cancellationToken = default) =>
        ChangeGroupAsync(FrameKind.RemoveFromGroup, connectionId, groupName, cancellationToken);

    /// <inheritdoc/>
    public override async Task<T> InvokeConnectionAsync<T>(
        string connectionId, string methodName, object?[] args, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        string id = NewId();
        HubConnectionContext? local = _local.Find(connectionId);
        HubFrame frame = new(FrameKind.Invoke, Name)
        {
            Id = id, Names = [connectionId], Payloads = Serialize(new InvocationMessage(id, methodName, args), local),
        };
        byte[] bytes = _exchange.Encode(frame, methodName);
        CompletionMessage? answer;
        try
        {
            answer = local is null
                ? await InvokeRemoteAsync(frame, bytes, typeof(T), cancellationToken).ConfigureAwait(false)
                : await InvokeLocalAsync(frame, typeof(T), cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // SignalR's own managers throw this, so applications catch it.
            throw new HubException("Invocation canceled by the server.");
        }

        if (answer is null) throw new IOException($"Connection '{connectionId}' disconnected, or its process has lost the result.");
        return answer.HasResult ? (T)answer.Result! : throw new HubException(answer.Error);
    }

    /// <inheritdoc/>
    public override Task SetConnectionResultAsync(string connectionId, CompletionMessage result)
    {
        _exchange.Results.Complete(connectionId, result);
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public override bool TryGetReturnType(string invocationId, [NotNullWhen(true)] out Type? type) =>
        (type = _exchange.Results.FindType(invocationId)) is not null;

    private static string NewId() => Guid.NewGuid().ToString("N");

    private SerializedMessage[] Serialize(HubMessage message, HubConnectionContext? onlyFor) => Array.ConvertAll(
        onlyFor is null ? _protocols : [onlyFor.Protocol],
        protocol => new SerializedMessage(protocol.Name, protocol.GetMessageBytes(message)));

    private async Task SendAsync(
        FrameKind kind, IReadOnlyList<string> names, IReadOnlyList<string>? excluded, string methodName, object?[] args,
        CancellationToken cancellationToken)
    {
        HubConnectionContext? local = kind == FrameKind.Connections && names is [{ } only] ? _local.Find(only) : null;
        HubFrame frame = new(kind, Name)
        {
            Names = names, Excluded = excluded ?? [], Payloads = Serialize(new InvocationMessage(methodName, args), local),
        };
        // The limit also applies to a local connection. Otherwise a message would fail only in production, and only now and then.
        byte[] bytes = _exchange.Encode(frame, methodName);
        Task room = local is null ? _exchange.Backplane.Broadcast(bytes) : Task.CompletedTask;
        _local.Deliver(frame);
        if (local is null) await room.WaitAsync(cancellationToken).ConfigureAwait(false);
        else await _local.WaitForWritesAsync(local.ConnectionId, cancellationToken).ConfigureAwait(false);
    }

    private Task ChangeGroupAsync(FrameKind kind, string connectionId, string groupName, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        ArgumentNullException.ThrowIfNull(groupName);
        HubFrame frame = new(kind, Name) { Names = [connectionId, groupName] };
        if (_local.TryChangeGroup(frame)) return Task.CompletedTask;
        frame = frame with { Id = NewId() };
        return _exchange.RequestAsync(frame, _exchange.Encode(frame, kind.ToString()), cancellationToken);
    }

    private async Task<CompletionMessage?> InvokeLocalAsync(HubFrame frame, Type type, CancellationToken cancellationToken)
    {
        TaskCompletionSource<CompletionMessage?> answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            _exchange.Invoke(frame, type, answer.SetResult);
            return await answer.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            _exchange.Results.Remove(frame.Id);
        }
    }

    private async Task<CompletionMessage?> InvokeRemoteAsync(HubFrame frame, byte[] bytes, Type type, CancellationToken cancellationToken)
    {
        (bool hasOwner, HubFrame? result) = await _exchange.RequestAsync(frame, bytes, cancellationToken).ConfigureAwait(false);
        if (!hasOwner) throw new IOException($"Connection '{frame.Names[0]}' does not exist.");
        if (result is not { Payloads: [var payload] }) return null;
        IHubProtocol protocol = Array.Find(_protocols, one => one.Name == payload.ProtocolName) ?? throw new InvalidOperationException(
            $"Connection '{frame.Names[0]}' uses the protocol '{payload.ProtocolName}', which this process lacks. "
            + "Add the same protocols to SignalR in all processes.");
        ReadOnlySequence<byte> input = new(payload.Serialized);
        return protocol.TryParseMessage(ref input, new ResultBinder(type), out HubMessage? message) ? message as CompletionMessage : null;
    }

    private sealed class ResultBinder(Type type) : IInvocationBinder
    {
        public Type GetReturnType(string invocationId) => type;

        public IReadOnlyList<Type> GetParameterTypes(string methodName) => throw new NotSupportedException("A result has no parameters.");

        public Type GetStreamItemType(string streamId) => throw new NotSupportedException("A result is no stream.");
    }
}
