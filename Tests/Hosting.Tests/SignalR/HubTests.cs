using System.Net.WebSockets;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.HubApplication;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Processes.Hubs;

namespace Quorleans.Hosting.Tests.SignalR;

/// <summary>SignalR's backplane between processes that stay up.</summary>
[Slow]
public sealed class HubTests(HubCluster fixture) : IClassFixture<HubCluster>
{
    private readonly HubProcesses _cluster = fixture.Processes;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, Depth.Of(36))];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task RandomProgram_DeliversTheSameAsRedis(int seed)
    {
        if (!HubCluster.HasRedis) Assert.Skip("Redis is not installed: apt-get install redis-server");
        await using HubProgram ours = new(_cluster, "room", seed), redis = new(_cluster, "redis", seed);

        await Task.WhenAll(ours.RunAsync(), redis.RunAsync());

        // Redis does not order the messages of different groups and users. Ours must have come in the order of their numbers.
        Assert.Equal(redis.Received.Select(static numbers => numbers.Order().ToArray()), ours.Received);
        Assert.Equal(redis.Answers, ours.Answers);
    }

    [Fact]
    public async Task Hubs_DoNotHearEachOther()
    {
        await using Visitor room = await OpenAsync(1), other = await Visitor.OpenAsync(_cluster.Url(1, "/other"));

        await _cluster.SendAsync(0, new Sending("Group", "room") { Names = ["hall"] });
        await _cluster.SendAsync(0, new Sending("Client", "room") { Names = [other.Id] });
        await _cluster.SendAsync(0, new Sending("All", "other"), "other");

        await Task.WhenAll(room.GetsAsync("room"), other.GetsAsync("other"));
        Assert.Single(other.Notes);
    }

    [Fact]
    public async Task GroupChange_OfAnUnknownConnection_DoesNothing() =>
        Assert.Equal("done", await _cluster.PostAsync(0, "/room/add?id=nobody&group=hall"));

    [Fact]
    public async Task Messages_OfAHubMethod_ComeBeforeItsResult()
    {
        // SignalR's client runs its handlers on a queue of their own, which would hide the order on the wire.
        using ClientWebSocket socket = await OpenRawAsync(0, "/room");
        await WriteAsync(socket, """{"type":1,"invocationId":"1","target":"Echo","arguments":[50,100000]}""");
        string text = await ReadUntilAsync(socket, "\"type\":3");
        Assert.Equal(50, text[..text.IndexOf("\"type\":3", StringComparison.Ordinal)].Split("\"echo\"").Length - 1);
    }

    [Fact]
    public async Task Group_MayHaveAnEmptyName()
    {
        await using Visitor member = await OpenAsync(1);

        Assert.Equal("done", await _cluster.PostAsync(0, $"/room/add?id={member.Id}&group="));
        await _cluster.SendAsync(2, new Sending("Group", "nameless") { Names = [""] });

        await member.GetsAsync("nameless");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Invocation_Ends_WhenItIsCancelledOrItsConnectionCloses(int asker)
    {
        await using Visitor first = await OpenAsync(0), second = await OpenAsync(0);

        string cancelled = await _cluster.PostAsync(asker, $"/room/ask?id={first.Id}&method=never&number=0&cancelAfter=100");
        Task<string> waiting = _cluster.PostAsync(asker, $"/room/ask?id={second.Id}&method=never&number=0");
        await second.Asked;
        _ = second.Connection.StopAsync(TestContext.Current.CancellationToken);

        Assert.Equal("HubException: Invocation canceled by the server.", cancelled);
        Assert.StartsWith($"IOException: Connection '{second.Id}' disconnected", await waiting, StringComparison.Ordinal);
    }

    [Fact]
    public async Task OversizedMessage_IsRefused_AndReachesNobody()
    {
        await using Visitor near = await OpenAsync(0), far = await OpenAsync(1);

        string answer = await _cluster.PostAsync(0, "/room/send", new Sending("All", "huge") { Size = 5 << 20 });
        await _cluster.SendAsync(0, new Sending("All", "large") { Size = 3 << 20 });

        Assert.Matches("^InvalidOperationException: The message 'note' of the hub .*Room was not sent.* limit is 8,388,608", answer);
        await Task.WhenAll(near.GetsAsync("large"), far.GetsAsync("large"));
        Assert.Empty(near.NumbersOf("huge").Concat(far.NumbersOf("huge")));
    }

    [Fact]
    public async Task ClientThatDoesNotRead_IsClosed_WhileOthersGetEverything()
    {
        await using Visitor reader = await OpenAsync(1);
        using ClientWebSocket stuck = await OpenRawAsync(1, "/patient");
        await WriteAsync(stuck, """{"type":1,"invocationId":"1","target":"Join","arguments":["hall"]}""");
        await ReadUntilAsync(stuck, "\"type\":3");

        for (int sent = 0; sent < 60; sent += 10)
        {
            await _cluster.SendAsync(0, new Sending("Group", "flood") { Names = ["hall"], First = sent, Count = 10, Size = 1 << 20 });
            await reader.GetsAsync("flood", sent + 10);
        }

        Assert.NotEqual("0", await _cluster.PostAsync(1, "/dropped?reason=connection"));
        await _cluster.LogsAsync(1, "because its client reads too slowly");
        await Assert.ThrowsAsync<WebSocketException>(() => ReadUntilAsync(stuck, "\"type\":7"));
    }

    [Fact]
    public async Task SenderWithoutTheConnectionsProtocol_IsReported_AndTheConnectionStays()
    {
        await using Visitor packed = await Visitor.OpenAsync(_cluster.Url(2, "/room"), packs: true);

        await _cluster.SendAsync(HubCluster.JsonClient, new Sending("All", "json"));
        string answer = await _cluster.PostAsync(HubCluster.JsonClient, $"/room/ask?id={packed.Id}&method=double&number=1");
        await _cluster.SendAsync(HubCluster.Client, new Sending("All", "both"));

        await packed.GetsAsync("both");
        Assert.Contains("uses the protocol 'messagepack', which this process lacks", answer, StringComparison.Ordinal);
        await _cluster.LogsAsync(2, "uses the protocol 'messagepack', which the sending process lacks");
    }

    [Fact]
    public async Task HostWithoutOrleans_IsRefused_WhenAHubIsResolved()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Services.AddSignalR().AddQuorleans();
        await using WebApplication app = builder.Build();

        Exception error = Assert.Throws<OrleansConfigurationException>(app.Services.GetRequiredService<IHubContext<Hub>>);

        Assert.Contains("needs a silo or an Orleans client", error.Message, StringComparison.Ordinal);
    }

    private static Task WriteAsync(ClientWebSocket socket, string json) => socket.SendAsync(
        Encoding.UTF8.GetBytes(json + '\u001e'), WebSocketMessageType.Text, true, TestContext.Current.CancellationToken);

    private static async Task<string> ReadUntilAsync(ClientWebSocket socket, string mark)
    {
        using CancellationTokenSource limit = new(Eventually.Timeout);
        StringBuilder text = new();
        byte[] buffer = new byte[1 << 16];
        for (string tail = ""; !tail.Contains(mark, StringComparison.Ordinal);)
        {
            int length = (await socket.ReceiveAsync(buffer, limit.Token)).Count;
            string part = Encoding.UTF8.GetString(buffer, 0, length);
            text.Append(part);
            tail = tail[Math.Max(0, tail.Length - mark.Length)..] + part;
        }

        return text.ToString();
    }

    private Task<Visitor> OpenAsync(int process) => Visitor.OpenAsync(_cluster.Url(process, "/room"));

    private async Task<ClientWebSocket> OpenRawAsync(int process, string path)
    {
        ClientWebSocket socket = new() { Options = { Proxy = null } };
        await socket.ConnectAsync(new UriBuilder(_cluster.Url(process, path)) { Scheme = "ws" }.Uri, TestContext.Current.CancellationToken);
        await WriteAsync(socket, """{"protocol":"json","version":1}""");
        return socket;
    }
}
