using Quorleans.Clerk;

namespace Quorleans.Hosting;

/// <summary>Waits for a store in another cluster.</summary>
internal static class StoreReader
{
    /// <summary>Reads a key until the store answers. There is no time limit.</summary>
    /// <param name="clerk">The store.</param>
    /// <param name="waiting">Called with the reason after each unsuccessful read.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public static async Task WaitAsync(IClerk clerk, Action<string> waiting, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                await clerk.GetAsync("$members", cancellationToken).ConfigureAwait(false);
                return;
            }
            catch (ClerkException e) when (e.Error is ClerkError.DeadlineExceeded or ClerkError.Busy)
            {
                waiting(e.Message);
            }
        }
    }
}
