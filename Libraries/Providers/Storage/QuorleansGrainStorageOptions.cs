using Orleans.Storage;

namespace Quorleans.Providers;

/// <summary>Options of a grain storage provider that keeps its states in Quorleans.</summary>
public sealed class QuorleansGrainStorageOptions : IStorageProviderSerializerOptions
{
    private Dictionary<string, TimeSpan> _expireAfterByGrainType = new(StringComparer.Ordinal);

    /// <summary>
    /// Whether clearing a state deletes its record. Default: false, as with Orleans' other providers. A small record then stays. Its ETag protects the state
    /// against activations that do not know that it was cleared.
    /// </summary>
    public bool DeleteStateOnClear { get; set; }

    /// <summary>
    /// Separates this provider's states from those of other providers. Default: empty. Providers with the same prefix and the same ServiceId share their states, whatever
    /// their names are. A grain that uses one state name with two of them gets a conflict that names both.
    /// </summary>
    public string KeyPrefix { get; set; } = "";

    /// <summary>Bytes of a serialized state, at most. Default: 64 MiB. A state that is larger than a value of the store (1 MiB) is kept in parts, and the store limits these to 126 MiB.</summary>
    public int MaxStateBytes { get; set; } = 64 << 20;

    /// <summary>
    /// Deletes states that were not written for this time: from one second to 100 years. Default: null, for never. An active grain can
    /// still write after its state has expired.
    /// </summary>
    public TimeSpan? ExpireAfter { get; set; }

    /// <summary>
    /// Replaces <see cref="ExpireAfter"/> for grain types, such as <c>cart</c> for the class <c>CartGrain</c>.
    /// <see cref="Timeout.InfiniteTimeSpan"/> and zero mean never. Default: empty.
    /// </summary>
    public IDictionary<string, TimeSpan> ExpireAfterByGrainType => _expireAfterByGrainType;

    /// <summary>
    /// The name of an old provider in the same silo. A state that Quorleans does not have is read from there and copied. Cleared and
    /// expired states keep a small record meanwhile, also with <see cref="DeleteStateOnClear"/>. Default: null, for none, as is an
    /// empty text.
    /// </summary>
    public string? MigrateFrom { get; set => field = string.IsNullOrEmpty(value) ? null : value; }

    /// <summary>
    /// Whether writes and clears also go to the provider of <see cref="MigrateFrom"/>, so that the application can go back to it. A read or
    /// write then fails with <see cref="QuorleansStorageException"/> unless both providers have the state. Default: false.
    /// </summary>
    public bool MirrorWrites { get; set; }

    /// <summary>Whether expiry leaves the record of a cleared state instead of none.</summary>
    internal bool KeepsExpiredRecords { get => field || MigrateFrom is not null; set; }

    /// <summary>Whether patches are also sent to a Clerk that is not the product's, such as a test's.</summary>
    internal bool PatchesAnyClerk { get; set; }

    /// <summary>The key of the <see cref="Clerk.IClerk"/> in the host's services. Default: null, for the one without a key.</summary>
    public object? ClerkKey { get; set; }

    /// <summary>
    /// Converts states to bytes. Default: the <see cref="IGrainStorageSerializer"/> that is registered under the provider's name, otherwise
    /// the one without a key. If that is Orleans' JSON serializer with its default settings, the provider uses its own JSON serializer,
    /// which returns exactly what was written or refuses the state.
    /// </summary>
    public IGrainStorageSerializer GrainStorageSerializer { get; set; } = null!;

    /// <summary>Whether two providers of a silo keep their states under the same keys.</summary>
    internal bool SharesStatesWith(QuorleansGrainStorageOptions other) => KeyPrefix == other.KeyPrefix && Equals(ClerkKey, other.ClerkKey);

    /// <summary>Returns a copy that later changes do not reach.</summary>
    internal QuorleansGrainStorageOptions Copy()
    {
        var copy = (QuorleansGrainStorageOptions)MemberwiseClone();
        copy._expireAfterByGrainType = new Dictionary<string, TimeSpan>(ExpireAfterByGrainType, StringComparer.Ordinal);
        return copy;
    }
}
