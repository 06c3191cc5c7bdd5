namespace Quorleans.Clerk;

/// <summary>The side of a <see cref="DirectConnection"/> that sends requests. <see cref="Dialer"/> opens it.</summary>
/// <param name="channel">The connection, after the greetings.</param>
/// <param name="time">The clock.</param>
/// <param name="longestSilence">Returns the time without a response after which the next request ends the connection.</param>
/// <param name="deliver">See <see cref="DirectConnection"/>.</param>
/// <param name="maximumBytes">The maximum size of a response.</param>
internal class OutgoingConnection(
    DirectChannel channel, TimeProvider time, Func<TimeSpan> longestSilence, Action<Action>? deliver, int maximumBytes)
    : DirectConnection(channel, deliver, maximumBytes)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<long, Call> _calls = [];
    private long _last;
    private long _waitingSince;
    private bool _isClosed;

    /// <summary>Whether the connection can be used.</summary>
    public bool IsOpen => !Volatile.Read(ref _isClosed);

    /// <summary>Sends a request.</summary>
    /// <returns>The response; empty if it was refused or lost.</returns>
    public Task<byte[]> SendAsync(byte[] frame)
    {
        SingleCall call = new();
        if (Begin(call) is { } number) Write(number, frame);
        return call.Task;
    }

    /// <summary>Sends several requests in one message.</summary>
    /// <returns>The responses, each empty if its request was refused or lost.</returns>
    public Task<byte[][]> SendBatchAsync(byte[][] frames)
    {
        BatchCall call = new(frames.Length);
        if (Begin(call) is { } number) Write(number, frames);
        return call.Task;
    }

    /// <inheritdoc/>
    protected override void Take(long number, byte[][] frames)
    {
        Call? call;
        lock (_lock)
        {
            _waitingSince = time.GetTimestamp();
            if (!_calls.Remove(number, out call)) return;
        }

        call.End(frames);
    }

    /// <inheritdoc/>
    protected override void OnClosed()
    {
        Call[] lost;
        lock (_lock)
        {
            _isClosed = true;
            lost = [.. _calls.Values];
            _calls.Clear();
        }

        foreach (Call call in lost) call.End([]);
    }

    // Detects a silent peer at each request, because Raft sends heartbeats continuously.
    private long? Begin(Call call)
    {
        bool isSilent;
        lock (_lock)
        {
            if (_calls.Count == 0) _waitingSince = time.GetTimestamp();
            isSilent = time.GetElapsedTime(_waitingSince) > longestSilence();
            if (!_isClosed && !isSilent)
            {
                _calls.Add(++_last, call);
                return _last;
            }
        }

        if (isSilent) Close();
        call.End([]);
        return null;
    }

    private abstract class Call
    {
        /// <summary>Returns the response to the caller; without frames if there is none.</summary>
        public abstract void End(byte[][] frames);
    }

    // Continuations run on the receiving thread, which then runs the event loop of a node.
    private sealed class SingleCall : Call
    {
        private readonly TaskCompletionSource<byte[]> _response = new();

        public Task<byte[]> Task => _response.Task;

        public override void End(byte[][] frames) => _response.TrySetResult(frames.Length == 1 ? frames[0] : []);
    }

    private sealed class BatchCall(int count) : Call
    {
        private readonly TaskCompletionSource<byte[][]> _responses = new();

        public Task<byte[][]> Task => _responses.Task;

        public override void End(byte[][] frames) =>
            _responses.TrySetResult(frames.Length == count ? frames : [.. Enumerable.Repeat(Array.Empty<byte>(), count)]);
    }
}
