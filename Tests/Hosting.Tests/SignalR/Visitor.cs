using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.HubApplication;
using Quorleans.Tests.Shared;

namespace Quorleans.Hosting.Tests.SignalR;

/// <summary>A connection of SignalR's own client, and the notes that it has received.</summary>
internal sealed class Visitor : IAsyncDisposable
{
    private readonly ConcurrentQueue<(string Tag, int Number)> _notes = new();
    private readonly TaskCompletionSource _asked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile string? _end;

    private Visitor(HubConnection connection)
    {
        Connection = connection;
        connection.Closed += error =>
        {
            _end = error?.Message ?? "no error was given";
            return Task.CompletedTask;
        };
        connection.On<Note>("note", note => _notes.Enqueue((note.Tag, note.Number)));
        connection.On("double", static (int number) => new Note { Number = 2 * number });
        connection.On("null", static (int _) => (Note?)null);
        connection.On("throw", static Note (int number) => throw new InvalidOperationException($"No answer to {number}."));
        connection.On("never", (int _) =>
        {
            _asked.TrySetResult();
            return new TaskCompletionSource<Note>().Task;
        });
    }

    public HubConnection Connection { get; }

    public string Id { get; private set; } = "";

    /// <summary>The reason why the connection has closed, or null while it is open.</summary>
    public string? End => _end;

    /// <summary>Completes when the server has invoked the method <c>never</c>.</summary>
    public Task Asked => _asked.Task.WaitAsync(Eventually.Timeout);

    public IReadOnlyCollection<(string Tag, int Number)> Notes => _notes;

    /// <summary>Connects to a hub, and joins a group.</summary>
    public static async Task<Visitor> OpenAsync(
        Uri hub, string group = "hall", bool packs = false, HttpTransportType transport = HttpTransportType.WebSockets)
    {
        IHubConnectionBuilder builder = new HubConnectionBuilder().WithServerTimeout(Eventually.Timeout).WithUrl(hub, transport, http =>
        {
            http.WebSocketConfiguration = static socket => socket.Proxy = null;
            http.HttpMessageHandlerFactory = static _ => new SocketsHttpHandler { UseProxy = false };
        });
        Visitor visitor = new((packs ? builder.AddMessagePackProtocol() : builder).Build());
        visitor.Connection.HandshakeTimeout = Eventually.Timeout;
        await visitor.Connection.StartAsync();
        visitor.Id = await visitor.Connection.InvokeAsync<string>("Join", group);
        return visitor;
    }

    public int[] NumbersOf(string tag) => [.. _notes.Where(note => note.Tag == tag).Select(static note => note.Number)];

    /// <summary>Waits for the last of some notes, and checks that each has come once and in order.</summary>
    public async Task GetsAsync(string tag, int count = 1)
    {
        await Eventually.Holds($"the note {count - 1} of '{tag}' arrives", () => NumbersOf(tag).Contains(count - 1));
        Assert.Equal(Enumerable.Range(0, count), NumbersOf(tag));
    }

    public ValueTask DisposeAsync() => Connection.DisposeAsync();
}
