using Microsoft.AspNetCore.SignalR.Protocol;

namespace Quorleans.Providers.SignalR;

/// <summary>The results that the clients of this process's connections have yet to return. Thread-safe.</summary>
internal sealed class AwaitedResults
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, Entry> _byId = [];
    private readonly Dictionary<string, HashSet<string>> _idsByConnection = [];

    /// <summary>Adds an invocation.</summary>
    /// <param name="id">Its id.</param>
    /// <param name="connectionId">The connection that must answer.</param>
    /// <param name="type">The type as which SignalR reads the result.</param>
    /// <param name="complete">Gets the client's answer, or null if the connection has closed.</param>
    public void Add(string id, string connectionId, Type type, Action<CompletionMessage?> complete)
    {
        lock (_lock)
        {
            _byId[id] = new Entry(connectionId, type, complete);
            if (!_idsByConnection.TryGetValue(connectionId, out HashSet<string>? ids)) _idsByConnection[connectionId] = ids = [];
            ids.Add(id);
        }
    }

    /// <summary>Returns the type of an invocation's result, or null if nobody waits for it.</summary>
    public Type? FindType(string id)
    {
        lock (_lock) return _byId.GetValueOrDefault(id)?.Type;
    }

    /// <summary>Passes a client's answer on. A late one is ignored.</summary>
    /// <exception cref="InvalidOperationException">The invocation was sent to another connection.</exception>
    public void Complete(string connectionId, CompletionMessage answer)
    {
        string id = answer.InvocationId!;
        lock (_lock)
        {
            if (_byId.TryGetValue(id, out Entry? entry) && entry.ConnectionId != connectionId)
                throw new InvalidOperationException($"Connection ID '{connectionId}' is not valid for invocation ID '{id}'.");
        }

        Take(id)?.Complete(answer);
    }

    /// <summary>Forgets an invocation.</summary>
    public void Remove(string id) => Take(id);

    /// <summary>Ends the invocations of a connection that has closed.</summary>
    public void Disconnect(string connectionId)
    {
        string[] ids;
        lock (_lock) ids = [.. _idsByConnection.GetValueOrDefault(connectionId) ?? []];
        foreach (string id in ids) Take(id)?.Complete(null);
    }

    private Entry? Take(string id)
    {
        lock (_lock)
        {
            if (!_byId.Remove(id, out Entry? entry)) return null;
            HashSet<string> ids = _idsByConnection[entry.ConnectionId];
            ids.Remove(id);
            if (ids.Count == 0) _idsByConnection.Remove(entry.ConnectionId);
            return entry;
        }
    }

    private sealed record Entry(string ConnectionId, Type Type, Action<CompletionMessage?> Complete);
}
