using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Providers.Backplanes;

namespace Quorleans.Providers.SignalR;

/// <summary>Connects all hubs of this process to the other processes. Thread-safe.</summary>
internal sealed class HubExchange
    : IBackplaneReceiver, ILifecycleParticipant<ISiloLifecycle>, ILifecycleParticipant<IClusterClientLifecycle>
{
    // It exceeds the time after which a dead process counts as gone.
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(30);
    private readonly ConcurrentDictionary<string, LocalHub> _hubs = new();
    private readonly ConcurrentDictionary<string, RemoteRequest> _requests = new();
    private readonly BackplaneHost _host;

    /// <summary>Creates the exchange.</summary>
    /// <exception cref="OrleansConfigurationException">The host has no store, or is neither a silo nor an Orleans client.</exception>
    public HubExchange(IServiceProvider services)
    {
        if (services.GetService<IServiceProviderIsService>()?.IsService(typeof(IClusterClient)) == false)
        {
            throw new OrleansConfigurationException("AddSignalR().AddQuorleans() needs a silo or an Orleans client in this host. Call "
                + "UseOrleans with UseQuorleans, or UseOrleansClient with UseQuorleansClustering.");
        }

        services.RequireClerk(key: null, "AddSignalR().AddQuorleans()");
        _host = new BackplaneHost("signalr", this, services);
    }

    public AwaitedResults Results { get; } = new();

    public Backplane Backplane => _host.Backplane;

    /// <summary>Returns this process's part of a hub.</summary>
    public LocalHub GetHub(string name) => _hubs.GetOrAdd(name, static (_, drops) => new LocalHub(drops, TimeProvider.System), _host.Drops);

    /// <summary>Waits until the other processes know this one.</summary>
    /// <exception cref="IOException">The store does not answer.</exception>
    public async Task JoinAsync(CancellationToken cancellationToken)
    {
        try
        {
            await _host.Joined.WaitAsync(AnswerTimeout, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException e)
        {
            throw new IOException("This process has not joined SignalR's backplane. Its silo or Orleans client has not started, "
                + "or the store does not answer; the log has the store's error.", e);
        }
    }

    /// <summary>Returns the bytes of a frame.</summary>
    /// <param name="frame">The frame.</param>
    /// <param name="subject">The client's method or the group, for the error.</param>
    /// <exception cref="InvalidOperationException">The frame is too large.</exception>
    public byte[] Encode(HubFrame frame, string subject)
    {
        byte[] bytes = frame.Encode();
        if (bytes.Length <= _host.MaxMessageBytes) return bytes;
        throw new InvalidOperationException(string.Create(CultureInfo.InvariantCulture,
            $"The message '{subject}' of the hub {frame.Hub} was not sent. It has {bytes.Length:N0} bytes in all protocols together, and "
            + $"the backplane's limit is {_host.MaxMessageBytes:N0}. Send it in parts, or send a link by which the client fetches it."));
    }

    /// <summary>Sends a request to the process that has its connection.</summary>
    /// <param name="frame">The request.</param>
    /// <param name="bytes">Its bytes.</param>
    /// <param name="cancellationToken">Ends the wait. The request may still be executed.</param>
    /// <returns>Whether a process has the connection, and for <see cref="FrameKind.Invoke"/> the result, unless it was lost.</returns>
    /// <exception cref="IOException">No process has accepted the request, and some have not answered.</exception>
    public async Task<(bool HasOwner, HubFrame? Result)> RequestAsync(HubFrame frame, byte[] bytes, CancellationToken cancellationToken)
    {
        if (!_host.Joined.IsCompleted) await JoinAsync(cancellationToken).ConfigureAwait(false);
        RemoteRequest request = _requests[frame.Id] = new RemoteRequest();
        try
        {
            request.Expect(Backplane.Peers);
            _ = Backplane.Broadcast(bytes);
            bool hasOwner = await request.Owner.WaitAsync(AnswerTimeout, cancellationToken).ConfigureAwait(false) is not null;
            if (!hasOwner || frame.Kind != FrameKind.Invoke) return (hasOwner, null);
            return (true, await request.Result.WaitAsync(cancellationToken).ConfigureAwait(false));
        }
        catch (TimeoutException e)
        {
            throw new IOException($"The process of the connection '{frame.Names[0]}' was not found, because these processes do not answer: "
                + $"{string.Join(", ", request.Silent)}. The request may still be executed.", e);
        }
        finally
        {
            _requests.TryRemove(frame.Id, out _);
            bool isAbandoned = frame.Kind == FrameKind.Invoke && request.Result is not { IsCompleted: true, Result: not null };
            if (isAbandoned) _ = Backplane.Broadcast(new HubFrame(FrameKind.Cancel, frame.Hub) { Id = frame.Id }.Encode());
        }
    }

    /// <summary>Sends an invocation to a connection of this process.</summary>
    /// <param name="frame">The invocation.</param>
    /// <param name="type">The type as which SignalR reads the result.</param>
    /// <param name="complete">Gets the client's answer, or null if the connection has closed.</param>
    public void Invoke(HubFrame frame, Type type, Action<CompletionMessage?> complete)
    {
        (LocalHub hub, string connectionId) = (GetHub(frame.Hub), frame.Names[0]);
        Results.Add(frame.Id, connectionId, type, complete);
        // A connection that has closed before the line above has not ended this invocation.
        if (hub.Find(connectionId) is null) Results.Disconnect(connectionId);
        else hub.Deliver(frame);
    }

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle) => _host.Participate(lifecycle);

    /// <inheritdoc/>
    public void Participate(IClusterClientLifecycle lifecycle) => _host.Participate(lifecycle);

    /// <inheritdoc/>
    public void OnMessage(string sender, byte[] message)
    {
        HubFrame frame = HubFrame.Decode(message);
        LocalHub hub = GetHub(frame.Hub);
        switch (frame.Kind)
        {
            case FrameKind.All or FrameKind.Connections or FrameKind.Groups or FrameKind.Users:
                hub.Deliver(frame);
                break;
            case FrameKind.AddToGroup or FrameKind.RemoveFromGroup:
                Answer(sender, frame, hub.TryChangeGroup(frame) ? FrameKind.Accepted : FrameKind.NotHere);
                break;
            case FrameKind.Invoke:
                InvokeFor(sender, frame, hub.Find(frame.Names[0])?.Protocol);
                break;
            case FrameKind.Cancel:
                Results.Remove(frame.Id);
                break;
            case FrameKind.NotHere or FrameKind.Accepted or FrameKind.Result or FrameKind.Disconnected:
                _requests.GetValueOrDefault(frame.Id)?.Answer(sender, frame);
                break;
        }
    }

    /// <inheritdoc/>
    public void OnGap(string sender)
    {
        foreach (RemoteRequest request in _requests.Values) request.Lose(sender);
    }

    /// <inheritdoc/>
    public void OnGone(string process)
    {
        foreach (RemoteRequest request in _requests.Values)
        {
            request.Deny(process);
            request.Lose(process);
        }
    }

    private void Answer(string sender, HubFrame request, FrameKind kind) =>
        Backplane.Send(sender, new HubFrame(kind, request.Hub) { Id = request.Id }.Encode());

    private void InvokeFor(string sender, HubFrame request, IHubProtocol? protocol)
    {
        Answer(sender, request, protocol is null ? FrameKind.NotHere : FrameKind.Accepted);
        if (protocol is null) return;
        if (!request.Payloads.Any(payload => payload.ProtocolName == protocol.Name))
        {
            // The sender cannot read this result, and reports the protocol that it lacks.
            SendResult(sender, request, protocol, CompletionMessage.Empty(request.Id));
            return;
        }

        // Only the sender knows the result's type.
        Invoke(request, typeof(RawResult), answer =>
        {
            if (answer is null) Answer(sender, request, FrameKind.Disconnected);
            else SendResult(sender, request, protocol, answer);
        });
    }

    private void SendResult(string sender, HubFrame request, IHubProtocol protocol, CompletionMessage answer)
    {
        byte[] bytes = EncodeResult(answer);
        if (bytes.Length > _host.MaxMessageBytes)
        {
            bytes = EncodeResult(CompletionMessage.WithError(request.Id, string.Create(CultureInfo.InvariantCulture,
                $"The client's result has {bytes.Length:N0} bytes, and the backplane's limit is {_host.MaxMessageBytes:N0}.")));
        }

        Backplane.Send(sender, bytes);

        byte[] EncodeResult(CompletionMessage completion) => new HubFrame(FrameKind.Result, request.Hub)
        {
            Id = request.Id, Payloads = [new(protocol.Name, protocol.GetMessageBytes(completion))],
        }.Encode();
    }
}
