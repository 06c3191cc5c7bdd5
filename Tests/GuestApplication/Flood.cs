namespace Quorleans.GuestApplication;

/// <summary>Keeps a long queue in the thread pool, as a burst of calls does. Its items block their threads, and take no CPU time.</summary>
internal static class Flood
{
    private static readonly TimeSpan Work = TimeSpan.FromMilliseconds(4);

    /// <summary>Queues items, each of which passes the queue several times.</summary>
    public static Task RunAsync(int items, int passes) => Task.WhenAll(Enumerable.Range(0, items).Select(async _ =>
    {
        for (int pass = 0; pass < passes; pass++)
        {
            await Task.Yield();
            Thread.Sleep(Work);
        }
    }));
}
