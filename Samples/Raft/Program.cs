using System.Collections.Concurrent;
using Microsoft.Extensions.Logging.Abstractions;
using Quorleans.Raft;
using Quorleans.Raft.Node;
using Quorleans.Raft.Storage;

// Three nodes in one process replicate a counter in ./raft-data. Each run adds one.
Guid cluster = new("5d0c1a3e-8a52-4f0e-9d43-6b1f0c7e2a91");
GroupId group = new("counter", 1);
NodeDirectory[] folders = [.. Enumerable.Range(1, 3).Select(i => NodeDirectory.Open($"raft-data/n{i}", $"n{i}", cluster))];
Membership members = Membership.Initial(folders.Select(folder => (folder.Identity.Node, folder.Identity.NodeId)));
ConcurrentDictionary<string, RaftNode> nodes = new();
foreach ((NodeDirectory folder, Member member) in folders.Zip(members.Voters))
{
    RaftNodeOptions options = new() { ClusterId = cluster, Node = member.Node, NodeId = member.NodeId };
    RaftNode node = nodes[member.Node] = RaftNode.Start(options, folder.Disk, new LocalTransport(nodes), _ => new Counter(), NullLogger.Instance);
    if (!node.HasGroup(group.Name)) await node.CreateGroupAsync(group, member.Id, members, new Counter());
}

// Only the leader accepts a command. The others refuse it and log nothing, so it is safe to try the next node.
Outcome outcome;
int attempts = 0;
do
{
    await Task.Delay(50);
    RaftNode next = nodes[$"n{(attempts++ % 3) + 1}"];
    outcome = await next.ProposeAsync(group.Name, group.Incarnation, new byte[1]);
}
while (outcome.Status is OutcomeStatus.NotLeader or OutcomeStatus.Busy);

Console.WriteLine(outcome.Status == OutcomeStatus.Ok
    ? $"The counter is {BitConverter.ToInt64(outcome.Result.Span)}."
    : $"{outcome.Status}: {outcome.Error}");
foreach (RaftNode node in nodes.Values) await node.DisposeAsync();
foreach (NodeDirectory folder in folders) folder.Dispose();

internal sealed class Counter : IStateMachine
{
    private long _value;

    public ReadOnlyMemory<byte> Apply(in LogEntry entry, bool wantResult) => BitConverter.GetBytes(++_value);
    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> request) => BitConverter.GetBytes(_value);
    public string? Validate(ReadOnlyMemory<byte> payload, bool isQuery) => null;
    public ISnapshotView Capture() => new View(_value);
    public object Load(Stream source, CancellationToken cancellationToken) => new BinaryReader(source).ReadInt64();
    public void Install(object loaded) => _value = (long)loaded;

    private sealed record View(long Value) : ISnapshotView
    {
        public void WriteTo(Stream destination, CancellationToken cancellationToken) => destination.Write(BitConverter.GetBytes(Value));
        public void Dispose() { }
    }
}

internal sealed class LocalTransport(ConcurrentDictionary<string, RaftNode> nodes) : IRaftTransport
{
    public Task<byte[]> SendAsync(GroupId group, Member to, MessageKind kind, byte[] frame) => nodes[to.Node].HandleAsync(group.Name, frame);
}
