using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.SignalR;
using Quorleans.Providers.Backplanes;

namespace Quorleans.Providers.SignalR;

/// <summary>The connections, users and groups of one hub in this process. Thread-safe; no method blocks.</summary>
/// <param name="drops">Records dropped messages.</param>
/// <param name="time">The clock.</param>
internal sealed class LocalHub(DropLog drops, TimeProvider time)
{
    /// <summary>The bytes that may wait for one connection.</summary>
    public const long ConnectionBytes = 32 << 20;

    // SignalR needs about this much memory for a write that waits. The payload is often shared with other connections.
    private const int BytesOfWrite = 512;
    private const long HubWrites = (128 << 20) / BytesOfWrite;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);
    private readonly Lock _lock = new();
    private readonly Dictionary<string, Member> _connections = [];
    private readonly Dictionary<string, HashSet<Member>> _groups = [], _users = [];
    private long _waitingWrites;

    /// <summary>Adds a connection.</summary>
    public void Add(HubConnectionContext connection)
    {
        Member member = new(connection);
        lock (_lock)
        {
            _connections[connection.ConnectionId] = member;
            if (!string.IsNullOrEmpty(member.User)) Enter(_users, member.User, member);
        }
    }

    /// <summary>Removes a connection, also from its groups.</summary>
    public void Remove(string connectionId)
    {
        lock (_lock)
        {
            if (!_connections.Remove(connectionId, out Member? member)) return;
            if (member.User is not null) Leave(_users, member.User, member);
            foreach (string group in member.Groups) Leave(_groups, group, member);
        }
    }

    /// <summary>Returns a connection, or null if this process does not have it.</summary>
    public HubConnectionContext? Find(string connectionId)
    {
        lock (_lock) return _connections.GetValueOrDefault(connectionId)?.Connection;
    }

    /// <summary>Executes <see cref="FrameKind.AddToGroup"/> or <see cref="FrameKind.RemoveFromGroup"/>.</summary>
    /// <returns>Whether this process has the connection.</returns>
    public bool TryChangeGroup(HubFrame frame)
    {
        string group = frame.Names[1];
        lock (_lock)
        {
            if (!_connections.TryGetValue(frame.Names[0], out Member? member)) return false;
            if (frame.Kind == FrameKind.AddToGroup && member.Groups.Add(group)) Enter(_groups, group, member);
            if (frame.Kind == FrameKind.RemoveFromGroup && member.Groups.Remove(group)) Leave(_groups, group, member);
            return true;
        }
    }

    /// <summary>Writes a frame's message to its connections. One that is in two of the named groups gets it twice, as with Redis.</summary>
    public void Deliver(HubFrame frame)
    {
        if (Select(frame) is not [_, ..] members) return;
        if (TaskScheduler.Current == TaskScheduler.Default) Write(members, frame);
        else WriteOutsideOfGrain(members, frame);
    }

    /// <summary>
    /// Waits until a connection has taken its messages, so that a hub method may close it afterwards, and a loop of sends is slowed.
    /// A connection that takes too long is not waited for again until it has caught up.
    /// </summary>
    public async Task WaitForWritesAsync(string connectionId, CancellationToken cancellationToken)
    {
        Member? member;
        lock (_lock) member = _connections.GetValueOrDefault(connectionId);
        if (member is not { IsStalled: false, LastWrite: { IsCompleted: false } write }) return;
        await write.WaitAsync(Patience, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        if (!write.IsCompleted) member.IsStalled = true;
    }

    private static void Enter(Dictionary<string, HashSet<Member>> sets, string name, Member member)
    {
        if (!sets.TryGetValue(name, out HashSet<Member>? set)) sets[name] = set = [];
        set.Add(member);
    }

    private static void Leave(Dictionary<string, HashSet<Member>> sets, string name, Member member)
    {
        if (sets.TryGetValue(name, out HashSet<Member>? set) && set.Remove(member) && set.Count == 0) sets.Remove(name);
    }

    private static int? FindLength(HubFrame frame, string protocol)
    {
        for (int i = 0; i < frame.Payloads.Count; i++)
            if (frame.Payloads[i].ProtocolName == protocol) return frame.Payloads[i].Serialized.Length;
        return null;
    }

    private List<Member> Select(HubFrame frame)
    {
        List<Member> members = [];
        lock (_lock)
        {
            if (frame.Kind == FrameKind.All) members.AddRange(_connections.Values);
            foreach (string name in frame.Names.OfType<string>())
            {
                if (frame.Kind is FrameKind.Groups or FrameKind.Users)
                {
                    Dictionary<string, HashSet<Member>> sets = frame.Kind == FrameKind.Groups ? _groups : _users;
                    if (sets.TryGetValue(name, out HashSet<Member>? set)) members.AddRange(set);
                }
                else if (_connections.TryGetValue(name, out Member? member))
                {
                    members.Add(member);
                }
            }
        }

        if (frame.Excluded.Count == 0) return members;
        HashSet<string> excluded = [.. frame.Excluded];
        return members.FindAll(member => !excluded.Contains(member.Connection.ConnectionId));
    }

    // A write that waits continues on the scheduler where it began. On a grain's scheduler, a busy grain would block the connection.
    private void WriteOutsideOfGrain(List<Member> members, HubFrame frame)
    {
        Task writes = new(() => Write(members, frame));
        writes.RunSynchronously(TaskScheduler.Default);
        writes.GetAwaiter().GetResult();
    }

    private void Write(List<Member> members, HubFrame frame)
    {
        SerializedHubMessage message = new(frame.Payloads);
        foreach (Member member in members)
        {
            if (member.IsClosed) continue;
            if (FindLength(frame, member.Connection.Protocol.Name) is not { } length)
            {
                ReportProtocol(member, frame);
                continue;
            }

            // SignalR orders the waiting writes. A queue of our own would let the result of a hub method overtake the method's messages.
            ValueTask write = member.Connection.WriteAsync(message);
            if (write.IsCompletedSuccessfully) write.GetAwaiter().GetResult();
            else member.LastWrite = WatchAsync(write, member, length + BytesOfWrite);
        }
    }

    private void ReportProtocol(Member member, HubFrame frame) => drops.Add(1, "protocol", () =>
        $"A connection of the hub {frame.Hub} uses the protocol '{member.Connection.Protocol.Name}', which the sending process lacks. "
        + "Add the same protocols to SignalR in all processes.");

    private async Task WatchAsync(ValueTask write, Member member, int bytes)
    {
        long ownBytes = Interlocked.Add(ref member.WaitingBytes, bytes), ownWrites = Interlocked.Increment(ref member.WaitingWrites);
        long allWrites = Interlocked.Increment(ref _waitingWrites);
        bool exceedsItsShare = allWrites > HubWrites && ownWrites * CountConnections() >= allWrites;
        if (ownBytes > ConnectionBytes || exceedsItsShare) Close(member, ownWrites);
        await write.AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Interlocked.Add(ref member.WaitingBytes, -bytes);
        if (Interlocked.Decrement(ref member.WaitingWrites) == 0) member.IsStalled = false;
        Interlocked.Decrement(ref _waitingWrites);
    }

    private int CountConnections()
    {
        lock (_lock) return _connections.Count;
    }

    private void Close(Member member, long writes)
    {
        if (Interlocked.Exchange(ref member.IsClosed, true)) return;
        drops.Add(writes, "connection", () =>
            $"The connection {member.Connection.ConnectionId} was closed, because its client reads too slowly for these messages.");
        // The hub's own Abort would tell the client not to reconnect. So the transport is closed first.
        member.Connection.Features.Get<IConnectionLifetimeFeature>()?.Abort();
        member.Connection.Abort();
    }

    private sealed class Member(HubConnectionContext connection)
    {
        public long WaitingBytes, WaitingWrites;
        public bool IsClosed;
        public volatile bool IsStalled;
        public volatile Task? LastWrite;

        public HubConnectionContext Connection => connection;

        public string? User { get; } = connection.UserIdentifier;

        public HashSet<string> Groups { get; } = [];
    }
}
