using Quorleans.Clerk;

namespace Quorleans.GrainPrograms;

/// <summary>The requests of one grain to the store.</summary>
internal sealed class StoreGate(Model model)
{
    private readonly List<(string Name, Action<Fate> Decide)> _held = [];
    private Task _previous = Task.CompletedTask;
    private bool _holds;
    private int _running;

    /// <summary>Whether the store is executing a request.</summary>
    public bool IsBusy => Volatile.Read(ref _running) > 0;

    /// <summary>Holds all further requests, or lets all through.</summary>
    public void Hold(bool holds)
    {
        lock (_held)
        {
            _holds = holds;
            while (!holds && _held.Count > 0) Reply(0, Fate.Pass);
        }
    }

    /// <summary>Decides the fate of a held request, if there is one.</summary>
    public void Reply(int number, Fate fate)
    {
        lock (_held)
        {
            if (_held.Count == 0) return;
            (string name, Action<Fate> decide) = _held[number %= _held.Count];
            _held.RemoveAt(number);
            model.Note($"{name}: {fate}");
            if (fate is not (Fate.Pass or Fate.Delay)) model.NoteTrouble();
            decide(fate);
        }
    }

    public async Task<T> RequestAsync<T>(string name, bool isRead, Func<Task<T>> execute)
    {
        Fate fate = await WaitAsync(name).ConfigureAwait(false);
        try
        {
            if (isRead && fate is not (Fate.Pass or Fate.Delay)) throw Error(ClerkError.DeadlineExceeded, OperationOutcome.DidNotHappen);
            if (fate == Fate.Refuse) throw Error(ClerkError.DiskFull, OperationOutcome.DidNotHappen);
            if (fate == Fate.Late) RequestAsync($"late {name}", isRead, execute).Ignore();
            if (fate is Fate.Late or Fate.LoseRequest) throw Error(ClerkError.DeadlineExceeded, OperationOutcome.Unknown);
            T result = await InTurnAsync(execute).ConfigureAwait(false);
            if (fate == Fate.Delay)
            {
                Task<Fate> response = WaitAsync($"response to {name}");
                Interlocked.Decrement(ref _running);
                await response.ConfigureAwait(false);
            }

            return fate == Fate.LoseResponse ? throw Error(ClerkError.DeadlineExceeded, OperationOutcome.Unknown) : result;
        }
        finally
        {
            model.Note($"{name} ends");
            Interlocked.Decrement(ref _running);
        }
    }

    private static ClerkException Error(ClerkError error, OperationOutcome outcome) => new(error, outcome, "The program says so.");

    // Otherwise a read could show the grain a late write before the model has learned of it.
    private Task<T> InTurnAsync<T>(Func<Task<T>> execute)
    {
        lock (_held)
        {
            Task<T> next = _previous.ContinueWith(_ => execute(), TaskScheduler.Default).Unwrap();
            _previous = next;
            return next;
        }
    }

    private Task<Fate> WaitAsync(string name)
    {
        TaskCompletionSource<Fate> decided = new(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_held)
        {
            if (_holds) _held.Add((name, Decide));
            else Decide(Fate.Pass);
        }

        return decided.Task;

        void Decide(Fate fate)
        {
            Interlocked.Increment(ref _running);
            decided.SetResult(fate);
        }
    }
}
