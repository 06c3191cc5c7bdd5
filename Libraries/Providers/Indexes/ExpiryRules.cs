using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Indexes;

/// <summary>The lifetimes of a provider's states.</summary>
internal sealed class ExpiryRules
{
    // Streams keep their subscriptions under the same KeyPrefix, and write them only when they change.
    private const string Subscriptions = "pubsubrendezvous";
    private static readonly TimeSpan Shortest = TimeSpan.FromSeconds(1), Longest = TimeSpan.FromDays(36_600);
    private readonly TimeSpan? _default;
    private readonly Dictionary<string, TimeSpan> _byEncodedType = [];

    public ExpiryRules(QuorleansGrainStorageOptions options, StateKeys keys)
    {
        (_default, KeepsRecords) = (options.ExpireAfter is { } all && !IsNever(all) ? all : null, options.KeepsExpiredRecords);
        ILookup<bool, string> types = options.ExpireAfterByGrainType.ToLookup(static rule => IsNever(rule.Value), static rule => rule.Key);
        foreach (string type in types[false])
            _byEncodedType[IndexValue.Encode(IndexKeys.TypeOf(keys.Of(GrainId.Create(type, "k"), "")))] =
                options.ExpireAfterByGrainType[type];
        IEnumerable<string> never = types[false].Contains(Subscriptions) ? types[true] : types[true].Union([Subscriptions]);
        Indexes = _default is null
            ? [.. types[false].Select(type => (IndexDefinition.OfExpiry(keys, type, []), (GrainType?)GrainType.Create(type)))]
            : [(IndexDefinition.OfExpiry(keys, null, never), null)];
        long shortest = _byEncodedType.Values.Append(_default ?? Longest).Min().Ticks;
        Interval = TimeSpan.FromTicks(Math.Min(shortest / 10, TimeSpan.TicksPerMinute));
    }

    /// <summary>The indexes of write times, each with its grain type or null for all. They do not depend on the lifetimes.</summary>
    public IReadOnlyList<(IndexDefinition Definition, GrainType? Type)> Indexes { get; }

    /// <summary>The time between two searches for expired states.</summary>
    public TimeSpan Interval { get; }

    /// <summary>Whether an expired state leaves the record of a cleared one.</summary>
    public bool KeepsRecords { get; }

    /// <summary>Checks the options.</summary>
    /// <returns>Null, or the end of a sentence that names the wrong one.</returns>
    public static string? Problem(QuorleansGrainStorageOptions options)
    {
        const string ByType = nameof(options.ExpireAfterByGrainType);
        if (options.ExpireAfterByGrainType.ContainsKey("")) return $"an empty grain type in {ByType}. Name the type, such as 'cart'.";
        return options.ExpireAfterByGrainType.Select(static rule => (Name: $"{ByType}[{rule.Key}]", Time: rule.Value))
            .Append((Name: nameof(options.ExpireAfter), Time: options.ExpireAfter ?? TimeSpan.Zero))
            .Where(static rule => !IsNever(rule.Time) && (rule.Time < Shortest || rule.Time > Longest))
            .Select(static rule => $"{rule.Name} = {rule.Time}. It must be from one second to 100 years, or zero for never.")
            .FirstOrDefault();
    }

    /// <summary>Whether one provider's rules would treat a state otherwise than another provider's rules demand.</summary>
    /// <remarks>A provider that does not name a grain type has no objection to another's rule for that type alone.</remarks>
    public static bool Contradict(QuorleansGrainStorageOptions own, QuorleansGrainStorageOptions other)
    {
        bool leaveTheSame = own.KeepsExpiredRecords == other.KeepsExpiredRecords;
        ICollection<string> ours = own.ExpireAfterByGrainType.Keys, theirs = other.ExpireAfterByGrainType.Keys;
        return own.ExpireAfter is { } all && !IsNever(all)
            ? all != other.ExpireAfter || !leaveTheSame || ours.Union(theirs).Any(Differs)
            : ours.Intersect(theirs).Any(type => Differs(type) || (!leaveTheSame && RuleOf(own, type) != TimeSpan.Zero));

        bool Differs(string type) => RuleOf(own, type) != RuleOf(other, type);

        static TimeSpan? RuleOf(QuorleansGrainStorageOptions options, string type) =>
            !options.ExpireAfterByGrainType.TryGetValue(type, out TimeSpan time) ? null : IsNever(time) ? TimeSpan.Zero : time;
    }

    /// <summary>The lifetime of a type's states; null if they do not expire.</summary>
    /// <param name="encodedType">The type as in an entry's key.</param>
    public TimeSpan? LifetimeOf(string encodedType) => _byEncodedType.TryGetValue(encodedType, out TimeSpan time) ? time : _default;

    private static bool IsNever(TimeSpan time) => time == TimeSpan.Zero || time == Timeout.InfiniteTimeSpan;
}
