using System.Collections.Concurrent;
using Quorleans.Clerk;

namespace Quorleans.GrainPrograms;

/// <summary>The requests of one grain to the store.</summary>
internal sealed class StoreGate(Model model)
{
    private readonly List<(string Name, Action<Fate> Decide)> _held = [];
    private readonly ConcurrentDictionary<string, int> _deletions = [];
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

    /// <summary>Records that the store has deleted a key.</summary>
    public void NoteDeletion(string key) => _deletions.AddOrUpdate(key, 1, static (_, count) => count + 1);

    /// <summary>Executes a request as the program decides.</summary>
    /// <remarks>
    /// The store refuses a late request after any later write of its key by the same Clerk (decision 0003). The gate refuses it only after
    /// a deletion, because the provider's own comparisons must suffice for all other writes.
    /// </remarks>
    public Task<T> RequestAsync<T>(string name, string key, bool isRead, Func<Task<T>> execute)
    {
        int deletions = _deletions.GetValueOrDefault(key);
        return RequestAsync(name, isRead, execute, () => _deletions.GetValueOrDefault(key) == deletions
            ? execute()
            : throw Error(ClerkError.DeadlineExceeded, OperationOutcome.Unknown));
    }

    private async Task<T> RequestAsync<T>(string name, bool isRead, Func<Task<T>> execute, Func<Task<T>> executeLate)
    {
        Fate fate = await WaitAsync(name).ConfigureAwait(false);
        try
        {
            if (isRead && fate is not (Fate.Pass or Fate.Delay)) throw Error(ClerkError.DeadlineExceeded, OperationOutcome.DidNotHappen);
            if (fate == Fate.Refuse) throw Error(ClerkError.DiskFull, OperationOutcome.DidNotHappen);
            if (fate == Fate.Late) RequestAsync($"late {name}", isRead, executeLate, executeLate).Ignore();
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
