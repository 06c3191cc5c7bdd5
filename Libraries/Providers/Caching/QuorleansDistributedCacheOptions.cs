namespace Quorleans.Providers;

/// <summary>Options of the distributed cache that is kept in Quorleans.</summary>
public sealed class QuorleansDistributedCacheOptions
{
    /// <summary>Separates the entries of applications that share a store. Applications with the same prefix read each other's entries. Default: empty.</summary>
    public string KeyPrefix { get; set; } = "";

    /// <summary>The key of the <see cref="Clerk.IClerk"/> in the host's services. Default: null, for the one without a key.</summary>
    public object? ClerkKey { get; set; }
}
