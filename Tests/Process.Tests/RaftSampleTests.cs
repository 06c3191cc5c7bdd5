using System.Net;
using Quorleans.Tests.Shared;

namespace Quorleans.Processes.Tests;

/// <summary>The Raft library without Orleans: processes of Samples/RaftCluster, as docs/raft.md runs them.</summary>
[Slow]
public sealed class RaftSampleTests : IAsyncDisposable
{
    private const int Seats = 100;

    private readonly TestDirectory _data = TestDirectory.OnDisk();
    private readonly HttpClient _web = new(new SocketsHttpHandler { UseProxy = false });
    private readonly Dictionary<int, ChildProcess> _nodes = [];
    private readonly int _basePort = Ports.FindRun(4);

    [Fact]
    public async Task Reservations_SurviveNewMembers_ALostDisk_AndAKillOfAll()
    {
        await StartAsync(1, 2, 3);
        Assert.Equal("n1 votes", await AskAsync(1, "POST", "/group"));
        for (int seat = 0; seat < Seats; seat++) Assert.Equal($"guest{seat}", await AskAsync(1, "PUT", $"/seats/{seat}/guest{seat}"));
        await AwaitSnapshotAsync(1);
        Assert.Equal("n2 votes", await AskAsync(1, "PUT", "/members/n2"));
        Assert.Equal("n3 votes", await AskAsync(2, "PUT", "/members/n3"));
        await AwaitSnapshotAsync(3);

        await KillAsync(1);
        Assert.Equal("guest7", await AskAsync(2, "PUT", "/seats/7/bob"));
        Assert.Equal("bob", await AskAsync(3, "PUT", "/seats/box/bob"));

        Directory.Delete(Path.Combine(_data.Path, "n1"), recursive: true);
        await StartAsync(1);
        Assert.Equal("n1 is no member.", await AskAsync(1, "GET", "/status"));
        Assert.Equal("n1 votes", await AskAsync(2, "PUT", "/members/n1"));

        // Without n2, a majority needs the vote of the new n1.
        await KillAsync(1, 2, 3);
        await StartAsync(1, 3);
        Assert.Equal("bob", await AskAsync(1, "GET", "/seats/box"));
        for (int seat = 0; seat < Seats; seat++) Assert.Equal($"guest{seat}", await AskAsync(1, "GET", $"/seats/{seat}"));
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync([.. _nodes.Keys]);
        _web.Dispose();
        _data.Dispose();
    }

    private async Task StartAsync(params int[] nodes)
    {
        foreach (int node in nodes)
        {
            string[] arguments = ["--node", $"n{node}", "--data", _data.Path, "--base-port", $"{_basePort}"];
            _nodes[node] = await ChildProcess.StartAsync(Programs.RaftCluster, arguments, folder: _data.Path);
        }
    }

    private async Task KillAsync(params int[] nodes)
    {
        foreach (int node in nodes)
        {
            await _nodes[node].DisposeAsync();
            _nodes.Remove(node);
        }
    }

    private async Task AwaitSnapshotAsync(int node) => await Eventually.Holds($"n{node} has a snapshot", async () =>
    {
        string status = await AskAsync(node, "GET", "/status");
        return status.Split(' ') is [.., "snapshot", not "0"];
    });

    /// <summary>Repeats a request while the node is starting or responds with 503, as the page's curl does.</summary>
    private async Task<string> AskAsync(int node, string method, string path)
    {
        string text = "";
        await Eventually.Holds($"n{node} responds to {method} {path}", async () =>
        {
            Assert.False(_nodes[node].HasExited, _nodes[node].ToString());
            using HttpRequestMessage request = new(new HttpMethod(method), $"http://127.0.0.1:{_basePort + node}{path}");
            using HttpResponseMessage response = await _web.SendAsync(request);
            text = await response.Content.ReadAsStringAsync();
            if (response.StatusCode is HttpStatusCode.ServiceUnavailable) throw Eventually.NotYet(text);
            Assert.True(response.IsSuccessStatusCode, $"{response.StatusCode}: {text}\n{_nodes[node]}");
            return true;
        }, Expected.FailedRequest);
        return text.TrimEnd();
    }
}
