using System.Runtime.ExceptionServices;

namespace Quorleans.MapReduce.Engine;

/// <summary>Runs numbered tasks on their own threads. The first failure stops all, and is reported.</summary>
internal static class TaskPool
{
    public static void Run(int tasks, int threads, Action<int, CancellationToken> run, CancellationToken cancellation)
    {
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        using CountdownEvent working = new(Math.Min(threads, tasks));
        int next = -1;
        Exception? failure = null;
        Thread[] workers =
            [.. Enumerable.Range(0, working.InitialCount).Select(i => new Thread(Work) { Name = $"mapreduce-{i}", IsBackground = true })];
        foreach (Thread worker in workers) worker.Start();

        // .NET counts a thread as ended once its native code calls exit. Its task has no result, so the job must not go on meanwhile.
        working.Wait(CancellationToken.None);
        foreach (Thread worker in workers) worker.Join();
        cancellation.ThrowIfCancellationRequested();
        if (failure is not null) ExceptionDispatchInfo.Throw(failure);

        void Work()
        {
            try
            {
                while (!stop.IsCancellationRequested && Interlocked.Increment(ref next) is int task && task < tasks) run(task, stop.Token);
            }
#pragma warning disable CA1031 // The caller's thread throws the exception again.
            catch (Exception e)
#pragma warning restore CA1031
            {
                if (!(e is OperationCanceledException && stop.IsCancellationRequested)) Interlocked.CompareExchange(ref failure, e, null);
                stop.Cancel();
            }

            working.Signal();
        }
    }
}
