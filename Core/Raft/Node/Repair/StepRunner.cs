namespace Quorleans.Raft.Node;

/// <summary>Runs a job that is a series of short steps on other threads.</summary>
internal sealed class StepRunner(IBackgroundIo io)
{
    private int _steps;

    /// <summary>Whether a step is under way.</summary>
    internal bool IsBusy => _steps > 0;

    /// <summary>Runs a step on another thread, and then its sequel on the loop, also if the replica has failed meanwhile.</summary>
    internal void Run(Action<CancellationToken> work, Action<Exception?> sequel, bool writes = true)
    {
        _steps++;
        io.RunAside(
            cancel =>
            {
                work(cancel);
                return Ended(null);
            },
            Ended,
            writes);

        Completion Ended(Exception? failure) => new(() => End(failure), reason => End(new OperationCanceledException(reason)));

        void End(Exception? failure)
        {
            _steps--;
            sequel(failure);
        }
    }
}
