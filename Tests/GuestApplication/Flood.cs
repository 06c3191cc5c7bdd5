using Quorleans.Clerk;

namespace Quorleans.GuestApplication;

/// <summary>Uses the store from a thread of its own, while the thread pool has a queue of more than a minute.</summary>
internal static class Flood
{
    private const int Items = 500_000, Writes = 20;
    private static readonly TimeSpan Item = TimeSpan.FromMilliseconds(4);

    /// <param name="clerk">The silo's Clerk.</param>
    /// <param name="signal">The file whose creation begins the flood.</param>
    /// <param name="report">The file that gets the result.</param>
    public static void Begin(IClerk clerk, string signal, string report) => new Thread(() =>
    {
        while (!File.Exists(signal)) Thread.Sleep(Item);
        for (int i = 0; i < Items; i++) ThreadPool.UnsafeQueueUserWorkItem(static _ => Thread.Sleep(Item), null);
        File.WriteAllText(report + ".new", UseStore(clerk));
        File.Move(report + ".new", report);
    }) { IsBackground = true }.UnsafeStart();

    private static string UseStore(IClerk clerk)
    {
        // A write that began before the congestion was noticed ends on the pool. So the first writes only keep the groups busy.
        byte[] key = Guid.NewGuid().ToByteArray();
        for (int inARow = 0; inARow < Writes;)
            inARow = clerk.PutAsync(Guid.NewGuid().ToByteArray(), key).Wait(TimeSpan.FromSeconds(1)) ? inARow + 1 : 0;
        for (byte i = 0; i < Writes; i++)
        {
            clerk.PutAsync(key, new[] { i }).Wait();
            if (clerk.GetAsync(key).Result.Value.Span is not [var read] || read != i) return $"write {i} was not read back";
        }

        return "all succeeded";
    }
}
