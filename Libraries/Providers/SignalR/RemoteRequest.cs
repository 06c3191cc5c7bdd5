namespace Quorleans.Providers.SignalR;

/// <summary>A request about a connection of another process. All processes get it, and each answers. Thread-safe.</summary>
internal sealed class RemoteRequest
{
    private readonly Lock _lock = new();
    private readonly TaskCompletionSource<string?> _owner = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<HubFrame?> _result = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly HashSet<string> _denied = [];
    private string[]? _asked;

    /// <summary>The process that has accepted the request; null if no process has the connection.</summary>
    public Task<string?> Owner => _owner.Task;

    /// <summary>The client's result; null if the connection, its process or the result was lost.</summary>
    public Task<HubFrame?> Result => _result.Task;

    /// <summary>The processes whose answers are missing.</summary>
    public string[] Silent
    {
        get
        {
            lock (_lock) return [.. (_asked ?? []).Except(_denied)];
        }
    }

    /// <summary>Sets the processes that must answer. Some may have ended already.</summary>
    public void Expect(string[] processes)
    {
        lock (_lock)
        {
            _asked = processes;
            EndIfAllDeny();
        }
    }

    /// <summary>Takes an answer.</summary>
    public void Answer(string sender, HubFrame answer)
    {
        if (answer.Kind == FrameKind.NotHere) Deny(sender);
        else _owner.TrySetResult(sender);
        if (answer.Kind == FrameKind.Result) _result.TrySetResult(answer);
        if (answer.Kind == FrameKind.Disconnected) _result.TrySetResult(null);
    }

    /// <summary>Records that messages of a process were lost. The result may be among them.</summary>
    public void Lose(string process)
    {
        if (Owner.IsCompleted && Owner.Result == process) _result.TrySetResult(null);
    }

    /// <summary>Records that a process does not have the connection.</summary>
    public void Deny(string process)
    {
        lock (_lock)
        {
            _denied.Add(process);
            EndIfAllDeny();
        }
    }

    private void EndIfAllDeny()
    {
        if (_asked is not null && _denied.IsSupersetOf(_asked)) _owner.TrySetResult(null);
    }
}
