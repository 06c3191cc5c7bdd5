using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Quorleans.Client.Tests.Fakes;
using Quorleans.Hosting;

namespace Quorleans.Client.Tests;

public sealed class EventsCommandTests : IDisposable
{
    private readonly ClientHarness _client = new();

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task Events_AreTheNewest_AndStandardErrorSaysWhatIsMissing()
    {
        _client.Nodes.Events = static _ => new EventList(0, [Event("old", "1"), Event("new", "2")], 0, ["n3"]);
        Assert.Equal(0, await _client.RunAsync("events", "--limit", "1", "--json"));
        Assert.Equal(
            """{"time":"1970-01-01T00:00:01.000Z","timeMs":1000,"kind":"leader","level":"info","text":"new","node":"n2","group":"g1","""
            + "\"durationMs\":400,\"seenBy\":[\"n1\"]}\n",
            _client.Out);
        Assert.Matches("(?s)older events: 1;.*no list from n3", _client.Error);
    }

    [Theory]
    [InlineData("10m")]
    [InlineData("10 minutes ago")]
    public async Task Since_TakesADuration_OrATime(string since)
    {
        long expected = _client.Time.GetUtcNow().AddMinutes(-10).ToUnixTimeMilliseconds();
        _client.Nodes.Events = sinceMs => new EventList(0, Math.Abs(sinceMs - expected) < 60_000 ? [Event("found", "1")] : [], 0, []);
        Assert.Equal(0, await _client.RunAsync("events", "--since", since));
        Assert.EndsWith("  info     found\n", _client.Out, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Usage, await _client.RunAsync("events", "--since", "soon"));
    }

    [Fact]
    public async Task Follow_PrintsEachEventOnce_ThroughAnOutage()
    {
        int polls = 0;
        _client.Nodes.Events = _ => ++polls switch
        {
            1 => new EventList(0, [Event("a", "n1/a")], 0, []),
            2 or 3 => throw new ClientException("no node answers"),
            4 => new EventList(0, [Event("late", "n2/late"), Event("a", "n2/a", "n1/a")], 0, []),
            5 => new EventList(0, [Event("a", "n2/a"), Event("b", "n2/b")], 0, []),
            _ => throw new IOException("Broken pipe"),
        };
        await _client.RunAsync("events", "--follow", "--json");
        Assert.Equal(["a", "late", "b"], _client.JsonLines().Select(static line => line.GetProperty("text").GetString()));
        Assert.Equal("warning: no node answers; still trying", _client.Error.TrimEnd());
    }

    [Theory]
    [InlineData(3, "failover")]
    [InlineData(4, "handover failover")]
    [InlineData(6, "handover")]
    public async Task Follow_TellsAFailover_WhoseFirstRecordLooksLikeAHandover(int pollWithTimeout, string expected)
    {
        int polls = 0;
        _client.Nodes.Events = _ => ++polls switch
        {
            1 => new EventList(0, [], 0, []),
            6 => throw new IOException("Broken pipe"),
            _ when polls < pollWithTimeout => new EventList(0, [Event("handover", "n1/a") with { DurationMs = null }], 0, []),
            _ => new EventList(0, [Event("failover", "n1/a", "n2/a")], 0, []),
        };
        await _client.RunAsync("events", "--follow", "--json");
        Assert.Equal(expected, string.Join(' ', _client.JsonLines().Select(static line => line.GetProperty("text").GetString())));
    }

    [Theory]
    [InlineData(1, "no Quorleans silo answers")]
    [InlineData(3, "Does the node have the secret")]
    public async Task ClosedHandshake_QuestionsTheSecret_OnlyIfTheNodeLivesOn(int connections, string expected)
    {
        CancellationToken stop = TestContext.Current.CancellationToken;
        using TcpListener node = new(IPAddress.Loopback, 0);
        node.Start();
        Assert.Equal(0, await _client.RunAsync("secret", "new"));
        ClusterCertificates certificates = new(ClusterSecret.Parse(_client.Out.Trim(), "It"), isNode: false, TimeProvider.System);
        using HttpNodeAdmin admin = new(new Endpoint("127.0.0.1", ((IPEndPoint)node.LocalEndpoint).Port), certificates);
        _ = CloseConnectionsAsync();
        ClientException failure = await Assert.ThrowsAsync<ClientException>(() => admin.GetEventsAsync(0, stop));
        Assert.Contains(expected, failure.Message, StringComparison.Ordinal);

        async Task CloseConnectionsAsync()
        {
            for (int accepted = 1; accepted <= connections; accepted++)
            {
                using Socket connection = await node.AcceptSocketAsync(stop);
                await connection.ReceiveAsync(new byte[1].AsMemory(), stop);
                if (accepted == connections) node.Stop();
            }
        }
    }

    [Fact]
    public async Task DoctorsJson_HasTheVerdict_WithoutAFurtherLine()
    {
        _client.Nodes.Overview = _client.Nodes.Overview with { Alarms = [new("no-leader", true, "Group g1 has no leader.", "Wait.")] };
        Assert.Equal(1, await _client.RunAsync("doctor", "--json"));
        JsonElement[] lines = _client.JsonLines();
        Assert.Equal("down", lines[0].GetProperty("verdict").GetProperty("level").GetString());
        Assert.Equal(["ok", "serious"], lines.Select(static line => line.GetProperty("level").GetString()));
    }

    private static ListedEvent Event(string text, params string[] records) =>
        new(1000, "leader", "info", text, "n2", "g1", null, null, 400, ["n1"], records);
}
