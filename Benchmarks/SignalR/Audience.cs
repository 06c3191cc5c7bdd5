using System.Buffers.Text;
using System.Diagnostics;
using System.Net.WebSockets;
using System.Text;
using Quorleans.Tests.Shared.Processes.Hubs;

namespace Quorleans.Benchmarks.SignalR;

/// <summary>The connections of one hub. They speak the JSON protocol directly, because SignalR's client costs much CPU.</summary>
/// <remarks>Connection i is in process i modulo their number. Its user is i, and its group is i / <see cref="GroupSize"/>.</remarks>
internal sealed class Audience(string hub) : IDisposable
{
    public const int GroupSize = 20;
    private const byte Separator = 0x1e;
    private readonly List<ClientWebSocket> _sockets = [];
    private volatile TaskCompletionSource _reached = new();
    private long _missing;

    public string Hub => hub;

    /// <summary>The time from the send of the last awaited note to its arrival.</summary>
    public TimeSpan LastDelay { get; private set; }

    public Task ConnectAsync(HubProcesses cluster, int processes, int count, CancellationToken cancellationToken) =>
        Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = 16, CancellationToken = cancellationToken },
            async (i, cancellation) =>
            {
                ClientWebSocket socket = new() { Options = { Proxy = null } };
                lock (_sockets) _sockets.Add(socket);
                UriBuilder url = new(cluster.Url(i % processes, $"/{hub}?user={i}")) { Scheme = "ws" };
                await socket.ConnectAsync(url.Uri, cancellation);
                // A client that never pings is not expected to, so the server keeps these connections.
                string opening = """{"protocol":"json","version":1}""" + (char)Separator
                    + $$"""{"type":1,"invocationId":"1","target":"Join","arguments":["{{i / GroupSize}}"]}""" + (char)Separator;
                await socket.SendAsync(Encoding.UTF8.GetBytes(opening), WebSocketMessageType.Text, true, cancellation);
                TaskCompletionSource joined = new(TaskCreationOptions.RunContinuationsAsynchronously);
                _ = ReadAsync(socket, joined);
                await joined.Task.WaitAsync(TimeSpan.FromMinutes(1), cancellation);
            });

    /// <summary>Sends, and waits for a number of deliveries.</summary>
    /// <exception cref="TimeoutException">Some are missing after a minute.</exception>
    public async Task ReceiveAsync(long deliveries, Func<Task> send, CancellationToken cancellationToken)
    {
        _reached = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Volatile.Write(ref _missing, deliveries);
        await send();
        await _reached.Task.WaitAsync(TimeSpan.FromMinutes(1), cancellationToken);
    }

    public void Dispose() => _sockets.ForEach(static socket => socket.Dispose());

    private async Task ReadAsync(ClientWebSocket socket, TaskCompletionSource joined)
    {
        byte[] buffer = new byte[4096];
        for (int kept = 0; socket.State == WebSocketState.Open;)
        {
            int length = kept + (await socket.ReceiveAsync(buffer.AsMemory(kept), CancellationToken.None)).Count;
            Span<byte> rest = buffer.AsSpan(0, length);
            for (int end; (end = rest.IndexOf(Separator)) >= 0; rest = rest[(end + 1)..])
            {
                if (rest.StartsWith("{\"type\":1,"u8)) Count(rest[..end]);
                else if (rest.StartsWith("{\"type\":3,"u8)) joined.SetResult();
            }

            rest.CopyTo(buffer);
            kept = rest.Length;
        }
    }

    private void Count(ReadOnlySpan<byte> note)
    {
        if (Interlocked.Decrement(ref _missing) != 0) return;
        ReadOnlySpan<byte> name = "\"sentAt\":"u8;
        if (Utf8Parser.TryParse(note[(note.IndexOf(name) + name.Length)..], out long sentAt, out _))
            LastDelay = Stopwatch.GetElapsedTime(sentAt);
        _reached.SetResult();
    }
}
