using Quorleans.Raft;
using Quorleans.Raft.Node;

namespace Quorleans.Samples.RaftCluster;

/// <summary>Carries Raft's messages between the processes of one machine. Node n1 listens one port above the base, n2 two.</summary>
internal sealed class HttpTransport(HttpClient http, int basePort) : IRaftTransport
{
    public static bool IsNode(string name) => name is ['n', >= '1' and <= '9'];

    public string AddressOf(string node) => $"http://127.0.0.1:{basePort + (node[1] - '0')}";

    public async Task<byte[]> SendAsync(GroupId group, Member to, MessageKind kind, byte[] frame)
    {
        using ByteArrayContent request = new(frame);
        using HttpResponseMessage response = await http.PostAsync($"{AddressOf(to.Node)}/raft/{group.Name}", request);
        response.EnsureSuccessStatusCode();
        return await response.Content.ReadAsByteArrayAsync();
    }

    /// <summary>The other end of <see cref="SendAsync"/>.</summary>
    public static async Task<IResult> ReceiveAsync(RaftNode node, string group, Stream body)
    {
        using MemoryStream frame = new();
        await body.CopyToAsync(frame);
        try
        {
            return Results.Bytes(await node.HandleAsync(group, frame.ToArray()));
        }
        catch (RaftRefusedException refusal)
        {
            return Results.Conflict(refusal.Message);
        }
    }

    /// <summary>Asks a node for the id of its data directory. Returns null if the node does not respond.</summary>
    public async Task<Guid?> FindDiskAsync(string node)
    {
        try
        {
            return await http.GetFromJsonAsync<Guid>($"{AddressOf(node)}/disk");
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
        {
            return null;
        }
    }
}
