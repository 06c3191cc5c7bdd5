using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace Quorleans.Archive;

/// <summary>Reads the setting that names an archive, and finds the storage for it.</summary>
internal static class ArchiveLocation
{
    private const string Forms = "a folder, s3://BUCKET/PREFIX, or https://ACCOUNT.blob.core.windows.net/CONTAINER/PREFIX";

    /// <summary>Whether a location is no URL.</summary>
    public static bool IsFolder(string location) => !location.Contains(":/", StringComparison.Ordinal) || Path.IsPathRooted(location);

    /// <summary>The location for messages. An Azure URL loses its query, which is a credential.</summary>
    public static string Describe(string location) =>
        IsFolder(location) || location.StartsWith("s3:", StringComparison.OrdinalIgnoreCase) ? location : location.Split('?')[0];

    /// <summary>Returns the reason why a location cannot be used, without a full stop; null if there is none.</summary>
    public static string? FindProblem(string location)
    {
        if (string.IsNullOrWhiteSpace(location)) return $"the archive's location is empty; name {Forms}";
        if (IsFolder(location)) return null;
        if (!Uri.TryCreate(location, UriKind.Absolute, out Uri? url) || CloudOf(url) is not { } cloud || url.Host.Length == 0)
            return $"the archive's location must be {Forms}";
        if (url.UserInfo.Length > 0) return "the archive's location must not contain a user or a password; give them to the cloud's SDK";
        return FindType(cloud) is null ? $"the archive {Describe(location)} needs the package Quorleans.Archive.{cloud}" : null;
    }

    /// <summary>Opens a storage. It sends no request yet.</summary>
    /// <param name="location">A folder's full path, or a URL.</param>
    /// <param name="time">The clock for time limits.</param>
    /// <exception cref="ArchiveException">See <see cref="FindProblem"/>.</exception>
    [SuppressMessage("Reliability", "CA2000", Justification = "The result owns the storage.")]
    public static TimedStorage Open(string location, TimeProvider time)
    {
        if (FindProblem(location) is { } problem) throw new ArchiveException(problem);
        return new TimedStorage(() => IsFolder(location) ? new FolderStorage(location) : Create(new(location)), Describe(location), time);
    }

    private static IArchiveStorage Create(Uri url) => (IArchiveStorage)FindType(CloudOf(url)!)!.GetConstructor([typeof(Uri)])!
        .Invoke(BindingFlags.DoNotWrapExceptions, binder: null, [url], culture: null);

    private static string? CloudOf(Uri url) => url.Scheme switch { "s3" => "S3", "https" or "azure" => "Azure", _ => null };

    // A reference to the package is enough, so that the setting is all that an application needs.
    private static Type? FindType(string cloud) => Type.GetType($"Quorleans.Archive.{cloud}Storage, Quorleans.Archive.{cloud}");
}
