using System.Runtime.CompilerServices;

namespace Quorleans.Clerk;

/// <summary>Methods of the store with text for keys and values, encoded as UTF-8.</summary>
/// <remarks>
/// A cancelled token ends the wait with <see cref="OperationCanceledException"/>. The outcome of a write is then unknown.
/// </remarks>
public static class ClerkExtensions
{
    /// <summary>Reads a key.</summary>
    /// <param name="key">The key, 1 to 4,096 bytes in UTF-8 by default.</param>
    /// <returns>The value and its version, or not found (version 0).</returns>
    /// <exception cref="ClerkException">The operation failed, or the key is not valid text.</exception>
    public static Task<GetResult> GetAsync(this IClerk clerk, string key, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        return clerk.GetAsync(ClerkText.Encode(key, nameof(key)), cancellationToken);
    }

    /// <summary>Reads a key's value as text.</summary>
    /// <returns>The value, or null if there is none.</returns>
    /// <exception cref="ClerkException">The operation failed, or the value is not UTF-8.</exception>
    public static async Task<string?> GetStringAsync(this IClerk clerk, string key, CancellationToken cancellationToken = default)
    {
        GetResult result = await clerk.GetAsync(key, cancellationToken).ConfigureAwait(false);
        return result.Found ? ClerkText.Decode(result.Value.Span) : null;
    }

    /// <summary>Sets a key.</summary>
    /// <returns>The value's new version.</returns>
    /// <exception cref="ClerkException">The operation failed, or the key or value is not valid text.</exception>
    public static Task<long> PutAsync(this IClerk clerk, string key, string value, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        return clerk.PutAsync(ClerkText.Encode(key, nameof(key)), ClerkText.Encode(value, nameof(value)), cancellationToken);
    }

    /// <summary>Appends text to a key's value, or to the empty value if there is none.</summary>
    /// <returns>The value's new version.</returns>
    /// <exception cref="ClerkException">The operation failed, or the key or value is not valid text.</exception>
    public static Task<long> AppendAsync(this IClerk clerk, string key, string value, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        return clerk.AppendAsync(ClerkText.Encode(key, nameof(key)), ClerkText.Encode(value, nameof(value)), cancellationToken);
    }

    /// <summary>Removes a key.</summary>
    /// <returns>Whether the key had a value.</returns>
    /// <exception cref="ClerkException">The operation failed, or the key is not valid text.</exception>
    public static Task<bool> DeleteAsync(this IClerk clerk, string key, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        return clerk.DeleteAsync(ClerkText.Encode(key, nameof(key)), cancellationToken);
    }

    /// <summary>Sets a key if its version is the expected one.</summary>
    /// <param name="expectedVersion">The expected version; 0: the key must have no value.</param>
    /// <returns>Whether it was set, and the key's current version.</returns>
    /// <exception cref="ClerkException">The operation failed, or the key or value is not valid text.</exception>
    public static Task<CompareAndSetResult> CompareAndSetAsync(
        this IClerk clerk, string key, long expectedVersion, string value, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        return clerk.CompareAndSetAsync(ClerkText.Encode(key, nameof(key)), expectedVersion, ClerkText.Encode(value, nameof(value)), cancellationToken);
    }

    /// <summary>Reads all keys of a scan, page by page. The pages are read at different times.</summary>
    /// <returns>The keys, in byte order.</returns>
    /// <exception cref="ClerkException">A page could not be read.</exception>
    public static async IAsyncEnumerable<ScanItem> ScanAllAsync(this IClerk clerk, ScanRequest request, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        ArgumentNullException.ThrowIfNull(request);
        while (true)
        {
            ScanPage page = await clerk.ScanAsync(request, cancellationToken).ConfigureAwait(false);
            foreach (ScanItem item in page.Items) yield return item;
            if (page.Continuation is null) yield break;
            request = request with { Continuation = page.Continuation };
        }
    }

    /// <summary>Watches a key.</summary>
    /// <returns>The events; see <see cref="IClerk.Watch"/>.</returns>
    /// <exception cref="ClerkException">The key is not valid text.</exception>
    public static IWatch WatchKey(this IClerk clerk, string key, WatchStart start = WatchStart.Now)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        return clerk.Watch(new WatchRequest { Key = ClerkText.Encode(key, nameof(key)), Start = start });
    }

    /// <summary>Watches all keys with a prefix.</summary>
    /// <param name="prefix">The prefix; empty for all keys.</param>
    /// <returns>The events; see <see cref="IClerk.Watch"/>.</returns>
    /// <exception cref="ClerkException">The prefix is not valid text.</exception>
    public static IWatch WatchPrefix(this IClerk clerk, string prefix, WatchStart start = WatchStart.Now)
    {
        ArgumentNullException.ThrowIfNull(clerk);
        return clerk.Watch(new WatchRequest { Prefix = ClerkText.Encode(prefix, nameof(prefix)), Start = start });
    }
}
