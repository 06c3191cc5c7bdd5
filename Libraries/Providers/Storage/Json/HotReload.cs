using System.Reflection.Metadata;
using Quorleans.Providers.Storage.Json;

[assembly: MetadataUpdateHandler(typeof(HotReload))]

namespace Quorleans.Providers.Storage.Json;

/// <summary>Counts the changes of the running code. Caches of types compare the count.</summary>
internal static class HotReload
{
    private static int _count;

    public static int Count => Volatile.Read(ref _count);

    /// <summary>The runtime calls this method after a change, when it has cleared its own caches.</summary>
    public static void ClearCache(Type[]? _) => Interlocked.Increment(ref _count);
}
