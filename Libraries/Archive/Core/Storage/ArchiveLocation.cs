using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.RegularExpressions;
using System.Web;

namespace Quorleans.Archive;

/// <summary>Reads the setting that names an archive, and finds the storage for it.</summary>
internal static partial class ArchiveLocation
{
    private const string Forms = "a folder, s3://BUCKET/PREFIX, or https://ACCOUNT.blob.core.windows.net/CONTAINER/PREFIX";

    /// <summary>Whether a location is neither a URL nor a connection string.</summary>
    public static bool IsFolder(string location) =>
        Path.IsPathRooted(location) || !(location.Contains(":/", StringComparison.Ordinal) || Credential().IsMatch(location));

    /// <summary>The location for messages, without the parts that may be credentials.</summary>
    public static string Describe(string location)
    {
        if (IsFolder(location)) return location;
        if (UrlOf(location) is not { UserInfo: "" } url) return "(a wrong location)";
        string[] parts = location.Split('?', 2);
        if (url.Scheme != "s3" || parts.Length == 1) return parts[0];
        return $"{parts[0]}?{string.Join('&', parts[1].Split('&').Where(static option => S3Option().IsMatch(option)))}".TrimEnd('?');
    }

    /// <summary>Whether a location is an Azure URL without a SAS, so that the SDK looks for credentials.</summary>
    public static bool LacksSignature(string location) => UrlOf(location) is { Scheme: "https" } url && !HasSignature(url);

    /// <summary>Returns the reason why a location cannot be used, without a full stop; null if there is none.</summary>
    public static string? FindProblem(string location)
    {
        if (string.IsNullOrWhiteSpace(location)) return $"the archive's location is empty; name {Forms}";
        if (IsFolder(location)) return null;
        Uri? url = UrlOf(location);
        if (url is null && Credential().IsMatch(location))
        {
            return "the archive's location looks like a connection string or a SAS. Put a connection string into the variable "
                + $"AZURE_STORAGE_CONNECTION_STRING, and name azure://CONTAINER/PREFIX; or name {Forms}";
        }

        if (url is null || CloudOf(url) is not { } cloud)
        {
            return $"the archive's location must be {Forms}. Another S3 server is s3://BUCKET/PREFIX?endpoint=URL, and another host name "
                + "of Azure needs a SAS in the URL";
        }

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
        if (FindProblem(location) is { } problem) throw new ArchiveException(ArchiveError.Misconfigured, problem);
        return new TimedStorage(() => IsFolder(location) ? new FolderStorage(location) : Create(new(location)), Describe(location), time);
    }

    private static IArchiveStorage Create(Uri url) => (IArchiveStorage)FindType(CloudOf(url)!)!.GetConstructor([typeof(Uri)])!
        .Invoke(BindingFlags.DoNotWrapExceptions, binder: null, [url], culture: null);

    private static Uri? UrlOf(string location) =>
        Uri.TryCreate(location, UriKind.Absolute, out Uri? url) && url.Host.Length > 0 && !Credential().IsMatch(url.AbsolutePath)
            ? url
            : null;

    // Without a SAS, the host gets a token of this machine's identity. All of Azure's clouds have the label "blob"; emulators are local.
    private static string? CloudOf(Uri url) => url.Scheme switch
    {
        "s3" => "S3",
        "azure" => "Azure",
        "https" when url.Host.Contains(".blob.", StringComparison.Ordinal) || url.IsLoopback || HasSignature(url) => "Azure",
        _ => null,
    };

    private static bool HasSignature(Uri url) => HttpUtility.ParseQueryString(url.Query)["sig"] is not null;

    [GeneratedRegex(
        """(^|[;"'])\s*(Account(Name|Key)|SharedAccess\w+|UseDevelopmentStorage|\w*Endpoint\w*|\w*(Secret|Access)Key)\s*=|[?&]sig=""",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Credential();

    [GeneratedRegex("^(endpoint|region)=[^@]*$")]
    private static partial Regex S3Option();

    // A reference to the package is enough, so that the setting is all that an application needs.
    private static Type? FindType(string cloud) => Type.GetType($"Quorleans.Archive.{cloud}Storage, Quorleans.Archive.{cloud}");
}
