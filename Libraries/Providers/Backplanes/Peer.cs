namespace Quorleans.Providers.Backplanes;

/// <summary>The state that a <see cref="Backplane"/> keeps for another process. The backplane's lock guards it.</summary>
/// <param name="address">The address of the process's observer, which no other process ever has.</param>
/// <param name="queueBytes">The limit of its queue.</param>
internal sealed class Peer(string address, long queueBytes)
{
    private TaskCompletionSource? _attempt;

    public string Address => address;

    /// <summary>The messages for the process.</summary>
    public SendQueue Queue { get; } = new(queueBytes);

    /// <summary>The last batches of stopped processes, which this process has promised to bring to that one.</summary>
    public List<Batch> Relayed { get; } = [];

    /// <summary>The highest number of the messages from the process. Only the observer's calls use it, which never overlap.</summary>
    public long Received { get; set; }

    /// <summary>The timestamp of its last batch or answer.</summary>
    public long HeardAt { get; set; }

    /// <summary>Whether the process gets messages.</summary>
    public bool IsActive { get; set; }

    /// <summary>Whether it has sent its last batch. It is then never active again.</summary>
    public bool HasEnded { get; set; }

    /// <summary>Whether a call to it is under way.</summary>
    public bool IsSending { get; set; }

    /// <summary>The error of the last call to it; null after a success.</summary>
    public Exception? Failure { get; set; }

    /// <summary>The number of ticks between the last call and the next one. It grows with each failure.</summary>
    public int Backoff { get; set; }

    /// <summary>The rest of that pause.</summary>
    public int TicksToWait { get; set; }

    /// <summary>Returns the end of the current or next call.</summary>
    public Task WaitForAttempt() => (_attempt ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

    /// <summary>Completes the tasks of <see cref="WaitForAttempt"/>.</summary>
    public void EndAttempt()
    {
        _attempt?.SetResult();
        _attempt = null;
    }
}
