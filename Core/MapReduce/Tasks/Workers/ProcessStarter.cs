using System.Collections.Concurrent;
using System.Diagnostics;

namespace Quorleans.MapReduce.Tasks.Workers;

/// <summary>
/// Starts processes from one thread that lives as long as this process. A worker asks Linux to kill it when its parent dies. For Linux the parent is the thread
/// that started it, so the end of a pool thread would end its workers.
/// </summary>
internal static class ProcessStarter
{
    private static readonly BlockingCollection<(ProcessStartInfo Start, TaskCompletionSource<Process> Started)> Queue = [];

    static ProcessStarter() => new Thread(Work) { IsBackground = true, Name = "worker starter" }.Start();

    /// <summary>Starts a process; the task fails as <see cref="Process.Start(ProcessStartInfo)"/> does.</summary>
    public static Task<Process> StartAsync(ProcessStartInfo start)
    {
        TaskCompletionSource<Process> started = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Queue.Add((start, started));
        return started.Task;
    }

    private static void Work()
    {
        foreach ((ProcessStartInfo start, TaskCompletionSource<Process> started) in Queue.GetConsumingEnumerable())
        {
            try
            {
                started.SetResult(Process.Start(start)!);
            }
#pragma warning disable CA1031 // The caller gets the exception; the thread must continue.
            catch (Exception e)
#pragma warning restore CA1031
            {
                started.SetException(e);
            }
        }
    }
}
