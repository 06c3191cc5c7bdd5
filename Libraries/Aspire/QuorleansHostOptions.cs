using Aspire.Hosting.ApplicationModel;

namespace Aspire.Hosting;

/// <summary>The store of an Orleans service in an AppHost. Bound from the section <c>Quorleans:NAME</c>; code wins.</summary>
public sealed class QuorleansHostOptions
{
    /// <summary>The folder with the replicas' data, relative to the AppHost's project. Default: <c>.quorleans/NAME</c>.</summary>
    public string? DataDirectory { get; set; }

    /// <summary>The peer port of the first replica; the others add 10, 20 and so on. Default: a free one from 12000 to 19999.</summary>
    public int? Port { get; set; }

    /// <summary>The secret of silos and clients, with 43 characters or more. Default: the generated parameter <c>NAME-secret</c>.</summary>
    public IResourceBuilder<ParameterResource>? Secret { get; set; }

    /// <summary>
    /// A file with the secret of silos and clients, instead of <see cref="Secret"/>. It is relative to the AppHost's project. A deployment
    /// gets the path as it is written, and must provide the file. Default: null.
    /// </summary>
    public string? SecretFile { get; set; }

    /// <summary>The path at which the silos serve their readiness check. Default: <c>/readyz</c>, or else <c>/health</c>.</summary>
    public string? HealthPath { get; set; }

    /// <summary>
    /// The silos' pages to which Aspire's dashboard links: each title with its path. An empty path removes a link. Default: the default
    /// paths of <c>MapQuorleans</c> and <c>MapQuorleansBrowser</c>, as <c>Status</c> and <c>Browser</c>.
    /// </summary>
    public IDictionary<string, string> Pages { get; } =
        new Dictionary<string, string> { ["Status"] = "/quorleans", ["Browser"] = "/quorleans/browser" };

    /// <summary>
    /// The stable host names of the first three replicas in a deployment, or that of its only one. Setting them confirms that each replica
    /// there keeps a disk of its own at <see cref="PublishedDataDirectory"/>. Default: none, and publishing fails.
    /// </summary>
    public IList<string> PublishedNodes { get; } = [];

    /// <summary>The path of each replica's disk in a deployment. Default: <c>/data</c>.</summary>
    public string PublishedDataDirectory { get; set; } = "/data";

    /// <summary>
    /// The place of the silos' continuous backup: a folder, or the URL of a cloud whose package the silos reference. In a local run, a
    /// relative path begins at the AppHost's folder. Default: null, no archive.
    /// </summary>
    public string? Archive { get; set; }

    /// <summary>A parameter with the key that encrypts the <see cref="Archive"/>. Default: null, no encryption.</summary>
    public IResourceBuilder<ParameterResource>? ArchiveKey { get; set; }
}
