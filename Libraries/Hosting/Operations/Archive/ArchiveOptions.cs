using Quorleans.Archive;

namespace Quorleans.Hosting;

/// <summary>The continuous backup of a cluster. Give every node the same options.</summary>
/// <param name="Location">See <see cref="QuorleansOptions.Archive"/>.</param>
public sealed record ArchiveOptions(string Location)
{
    internal const string KeyVariable = "QUORLEANS_ARCHIVE_KEY";
    internal static readonly TimeSpan DefaultRetention = TimeSpan.FromDays(7);

    /// <summary>See <see cref="QuorleansOptions.ArchiveRetention"/>.</summary>
    public TimeSpan Retention { get; init; } = DefaultRetention;

    /// <summary>See <see cref="QuorleansOptions.ArchiveKey"/>.</summary>
    public string? Key { get; init; }

    /// <summary>See <see cref="QuorleansOptions.ArchiveBackpressure"/>.</summary>
    public bool Backpressure { get; init; }

    /// <summary>The keys of a process that has no setting for them.</summary>
    internal static string? DefaultKey => Environment.GetEnvironmentVariable(KeyVariable) is { Length: > 0 } key ? key : null;

    /// <summary>The location, without credentials and without the key.</summary>
    public override string ToString() => ArchiveLocation.Describe(Location);

    /// <summary>Returns a copy whose folder is a full path.</summary>
    /// <param name="root">The base of a relative path.</param>
    internal ArchiveOptions Resolve(string root) =>
        string.IsNullOrWhiteSpace(Location) || !ArchiveLocation.IsFolder(Location)
            ? this
            : this with { Location = HomeFolder.Expand(Location, root) };

    /// <summary>Returns the first wrong setting, without a full stop; null if there is none.</summary>
    internal string? FindProblem() => ArchiveLocation.FindProblem(Location) ?? ArchiveKeys.FindProblem(Key)
        ?? (Retention < TimeSpan.FromHours(1) || Retention > TimeSpan.FromDays(3660)
            ? $"the archive's retention is {Retention:c}; it must be one hour to ten years"
            : null);
}
