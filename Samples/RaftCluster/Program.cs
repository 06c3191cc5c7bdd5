// One node of a replicated seating plan. docs/raft.md starts three of them.
using System.Text;
using Quorleans.Raft;
using Quorleans.Raft.Node;
using Quorleans.Raft.Storage;
using Quorleans.Samples.RaftCluster;

WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(args);
builder.Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning);
WebApplication app = builder.Build();
string name = app.Configuration["node"] ?? "";
if (!HttpTransport.IsNode(name))
{
    Console.Error.WriteLine("Usage: --node n1..n9 [--data raft-seats] [--base-port 5100]");
    return 2;
}

Guid cluster = new("0b7c54d2-6f1e-4c39-8a70-3e95d1c2b6f4");
GroupId group = new("seats", 1);
using HttpClient http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(5) };
HttpTransport transport = new(http, app.Configuration.GetValue("base-port", 5100));
using NodeDirectory folder = NodeDirectory.Open(Path.Combine(app.Configuration["data"] ?? "raft-seats", name), name, cluster);
RaftNodeOptions options = new()
{
    ClusterId = cluster,
    Node = name,
    NodeId = folder.Identity.NodeId,
    // These sizes are tiny, so that a hundred reservations cause a snapshot. Keep the defaults in production.
    SnapshotThresholdBytes = 2048,
    RetainedBytes = 0,
};
await using RaftNode node = RaftNode.Start(options, folder.Disk, transport, _ => new Seats(), app.Logger);
Responses responses = new(transport);
Members members = new(node, group, transport, responses);

app.MapPut("/seats/{seat}/{guest}", async (string seat, string guest, HttpRequest request) =>
{
    Outcome outcome = await node.ProposeAsync(group.Name, group.Incarnation, Encoding.UTF8.GetBytes($"{seat}/{guest}"));
    return responses.Of(outcome, request);
});
app.MapGet("/seats/{seat}", async (string seat, HttpRequest request) =>
{
    Outcome outcome = await node.QueryAsync(group.Name, group.Incarnation, Encoding.UTF8.GetBytes(seat), onFollower: true);
    return responses.Of(outcome, request);
});
app.MapGet("/status", async () => await node.GetStateAsync(group.Name) is { } state
    ? Responses.Line($"{state.Role}, term {state.Term.Value}, applied {state.Applied.Value}, snapshot {state.Snapshot.Value}")
    : Responses.Line($"{name} is no member."));
app.MapPost("/group", members.CreateGroupAsync);
app.MapPut("/members/{name}", members.AddAsync);
app.MapGet("/disk", () => options.NodeId);
app.MapPost("/raft/{groupName}", (string groupName, Stream body) => HttpTransport.ReceiveAsync(node, groupName, body));

// A node whose disk has failed serves nothing more, so the process ends.
await Task.WhenAny(app.RunAsync(transport.AddressOf(name)), node.Failed).Unwrap();
return node.Failed.IsCompleted ? 1 : 0;
