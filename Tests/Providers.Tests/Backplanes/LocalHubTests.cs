using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Providers.Backplanes;
using Quorleans.Providers.SignalR;

namespace Quorleans.Providers.Tests.Backplanes;

/// <summary>A send to one connection of the sender's process, whose client has not read yet.</summary>
public sealed class LocalHubTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly Pipe _wire = new(new PipeOptions(pauseWriterThreshold: 100, resumeWriterThreshold: 50));
    private readonly LocalHub _hub;

    public LocalHubTests()
    {
        _hub = new(new DropLog(_time, NullLogger.Instance), _time);
        DefaultConnectionContext transport = new("c") { Transport = new Wire(_wire.Reader, _wire.Writer) };
        _hub.Add(new HubConnectionContext(transport, new(), NullLoggerFactory.Instance) { Protocol = new JsonHubProtocol() });
    }

    [Fact]
    public async Task Send_Waits_UntilTheClientHasRead()
    {
        Task send = SendAsync();
        Assert.False(send.IsCompleted);

        ReadResult read = await _wire.Reader.ReadAsync(TestContext.Current.CancellationToken);
        _wire.Reader.AdvanceTo(read.Buffer.End);

        await send;
    }

    [Fact]
    public async Task ClientThatDoesNotRead_DelaysOnlyTheFirstSend()
    {
        Task first = SendAsync();
        Assert.False(first.IsCompleted);
        _time.Advance(TimeSpan.FromSeconds(1));
        await first;

        Assert.True(SendAsync().IsCompleted);
    }

    private Task SendAsync()
    {
        _hub.Deliver(new HubFrame(FrameKind.Connections, "H") { Names = ["c"], Payloads = [new("json", new byte[1000])] });
        return _hub.WaitForWritesAsync("c", TestContext.Current.CancellationToken);
    }

    private sealed record Wire(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
