using System.Reflection;

namespace Quorleans.Hosting;

/// <summary>Shortens a stop that has begun.</summary>
/// <remarks>
/// .NET's host reads its timeout once, and has no method to change it. A wrapper could pass a token of its own, but Quorleans replaces no
/// service of the application. So this class cancels the source of the host's token. If a later .NET hides that, the longer limit stays.
/// </remarks>
internal static class HostDeadline
{
    private static readonly FieldInfo? Source = Array.Find(
        typeof(CancellationToken).GetFields(BindingFlags.Instance | BindingFlags.NonPublic),
        static one => one.FieldType == typeof(CancellationTokenSource));

    /// <summary>Cancels the token of a host's stop after a time.</summary>
    public static async Task CancelAfterAsync(TimeSpan timeout, CancellationToken stop)
    {
        // Without a timeout, the host may pass on the token of its caller.
        if (timeout == Timeout.InfiniteTimeSpan || Source?.GetValue(stop) is not CancellationTokenSource source) return;
        await Task.Delay(timeout, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            await source.CancelAsync().ConfigureAwait(false);
        }
        catch (ObjectDisposedException)
        {
            // The stop has ended in time.
        }
    }
}
