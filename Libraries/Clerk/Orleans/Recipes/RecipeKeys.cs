using System.Buffers;
using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>Keys that the recipes share.</summary>
internal static class RecipeKeys
{
    private static readonly SearchValues<byte> Digits = SearchValues.Create("0123456789abcdef"u8);

    /// <summary>The beginning of a recipe's keys, which are all in one shard: <c>{NAME}/</c>, or <c>NAME/</c> if the name has a <c>{tag}</c>.</summary>
    /// <param name="name">The name that the application chose.</param>
    public static string Prefix(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        string prefix = HasTag(name) ? name + "/" : $"{{{name}}}/";
        return HasTag(prefix) ? prefix : throw new ArgumentException($"The name '{name}' must not begin with '}}'.", nameof(name));
    }

    /// <summary>
    /// Whether a key is a prefix and a number of a fixed length. A recipe must skip other keys in its range: the name of another recipe or
    /// a key of the application may begin with the same text.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="prefix">The beginning of the recipe's numbered keys.</param>
    /// <param name="digits">The length of the number, which may be hexadecimal.</param>
    public static bool IsNumbered(ReadOnlySpan<byte> key, ReadOnlySpan<byte> prefix, int digits) =>
        key.Length == prefix.Length + digits && key.StartsWith(prefix) && !key[prefix.Length..].ContainsAnyExcept(Digits);

    /// <summary>Waits for the removal of a caller's keys, but not for long: a call that was cancelled or has failed must return although the store does not answer. The removal continues.</summary>
    /// <param name="removal">The removal.</param>
    /// <param name="time">The clock; null for the system's.</param>
    public static async Task WaitForRemovalAsync(Task removal, TimeProvider? time) =>
        await removal.WaitAsync(TimeSpan.FromSeconds(1), time ?? TimeProvider.System).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private static bool HasTag(string name) => !ShardFunction.TagOf(ClerkText.Encode(name, nameof(name))).IsEmpty;
}
