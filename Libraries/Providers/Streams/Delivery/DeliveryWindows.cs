namespace Quorleans.Providers.Streams.Delivery;

/// <summary>Limits the deliveries that a queue has in flight to each subscriber. Thread-safe.</summary>
/// <remarks>
/// Orleans sends an event of each stream at once. If one grain follows many streams, most would time out while they wait in the grain, and
/// would finally be set aside. A window shrinks by half after a timeout, and grows by one after a response.
/// </remarks>
internal sealed class DeliveryWindows
{
    /// <summary>The bounds of a window. A few streams whose handlers hang must leave room for the others.</summary>
    public const int Smallest = 8, Largest = 128;

    private readonly Dictionary<GrainId, Window> _windows = [];

    /// <summary>Waits for room. Call <see cref="Leave"/> after the delivery.</summary>
    public Task EnterAsync(GrainId subscriber)
    {
        lock (_windows)
        {
            if (!_windows.TryGetValue(subscriber, out Window? window)) _windows[subscriber] = window = new Window();
            if (window.Running < window.Size)
            {
                window.Running++;
                return Task.CompletedTask;
            }

            TaskCompletionSource turn = new(TaskCreationOptions.RunContinuationsAsynchronously);
            (window.Waiting ??= []).Enqueue(turn);
            return turn.Task;
        }
    }

    /// <summary>Ends a delivery.</summary>
    public void Leave(GrainId subscriber, bool hasTimedOut)
    {
        lock (_windows)
        {
            Window window = _windows[subscriber];
            window.Size = Math.Clamp(hasTimedOut ? window.Size / 2 : window.Size + 1, Smallest, Largest);
            for (window.Running--; window.Running < window.Size && window.Waiting?.Count > 0; window.Running++)
                window.Waiting.Dequeue().SetResult();
            if (window.Running == 0) _windows.Remove(subscriber);
        }
    }

    private sealed class Window
    {
        public int Size { get; set; } = Largest;

        public int Running { get; set; }

        public Queue<TaskCompletionSource>? Waiting { get; set; }
    }
}
