using System.Diagnostics;
using Quorleans.Clerk;

namespace Quorleans.GuestApplication;

/// <summary>Uses the store from a thread of its own, while new work of the thread pool waits for many seconds.</summary>
internal static class Flood
{
    private const int Items = 100_000, Rounds = 20;
    private static readonly TimeSpan Item = TimeSpan.FromMilliseconds(4), Round = TimeSpan.FromSeconds(1), Limit = TimeSpan.FromSeconds(50);

    /// <param name="clerk">The silo's Clerk.</param>
    /// <param name="signal">The file whose creation begins the flood, which lasts until the process ends.</param>
    /// <param name="report">The file that gets the result.</param>
    public static void Begin(IClerk clerk, string signal, string report) => new Thread(() =>
    {
        while (!File.Exists(signal)) Thread.Sleep(Item);
        for (int i = 0; i < Items; i++) ThreadPool.UnsafeQueueUserWorkItem(Work, null);
        File.WriteAllText(report + ".new", UseStore(clerk));
        File.Move(report + ".new", report);
    }) { IsBackground = true }.UnsafeStart();

    private static void Work(object? state)
    {
        Thread.Sleep(Item);
        ThreadPool.UnsafeQueueUserWorkItem(Work, null);
    }

    // An operation that began before the congestion was noticed ends on the pool, so a round does not wait for it.
    private static string UseStore(IClerk clerk)
    {
        (int written, int read, string? problem) = (0, 0, null);
        for (long began = Stopwatch.GetTimestamp(); read < Rounds && Stopwatch.GetElapsedTime(began) < Limit;)
        {
            byte[] key = System.Text.Encoding.ASCII.GetBytes($"{Guid.NewGuid()}");
            try
            {
                if (!clerk.PutAsync(key, key).Wait(Round)) continue;
                written++;
                Task<GetResult> get = clerk.GetAsync(key);
                if (!get.Wait(Round)) continue;
                if (!get.Result.Value.Span.SequenceEqual(key)) return "a write was not read back";
                read++;
            }
            catch (AggregateException e)
            {
                problem = e.Message;
            }
        }

        return read == Rounds ? "succeeded" : $"only {written} writes and {read} reads succeeded. {problem}";
    }
}
