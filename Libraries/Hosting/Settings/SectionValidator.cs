using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Quorleans.Providers.Configuration;

namespace Quorleans.Hosting;

/// <summary>Keeps a silo from starting with another store than its configuration means, or than it had before.</summary>
internal sealed partial class SectionValidator(
    IServiceProvider services, SiloPlan plan, IOptions<QuorleansOptions> options, ILogger<SectionValidator> logger)
    : IConfigurationValidator
{
    private static readonly string[] ClusterSettings =
    [
        nameof(QuorleansOptions.Join), nameof(QuorleansOptions.Nodes), nameof(QuorleansOptions.ClusterFile),
        nameof(QuorleansOptions.Connection),
    ];

    /// <inheritdoc/>
    public void ValidateConfiguration()
    {
        if (services.GetService<IConfiguration>() is not { } configuration) return;
        IConfigurationSection clustering = configuration.GetSection("Orleans:Clustering");
        if (UnreadSettings.SelectsQuorleans(clustering))
        {
            foreach (IConfigurationSection setting in clustering.GetChildren())
            {
                if (Is(setting, "ProviderType")) continue;
                RequireCluster(setting, [.. ClusterSettings, "ConnectionString", "ConnectionName"]);
                LogMisplaced(setting.Path, QuorleansOptions.Section);
            }
        }

        // The application may bind a section of this name itself, so only its effect counts.
        foreach (IConfigurationSection setting in configuration.GetSection("Quorleans").GetChildren())
            RequireCluster(setting, ClusterSettings);
        if (options.Value.WithoutSection is { } former) RequireFormerData(former);
    }

    private void RequireCluster(IConfigurationSection setting, string[] names)
    {
        bool isAlone = !options.Value.NamesCluster;
        if (!isAlone || !Is(setting, names) || !setting.AsEnumerable().Any(static entry => entry.Value is { Length: > 0 })) return;
        throw new ClusterException(ClusterError.Configuration,
            $"{setting.Path} has no effect, so this process would keep a store of its own. Name the cluster in the section "
            + $"{QuorleansOptions.Section}, by Join, Nodes, ClusterFile or Connection:Gateways; or remove the setting.");
    }

    // Versions up to c20f92d4 ignored the section with AddOrleans, and kept the data where the code alone says.
    private void RequireFormerData(QuorleansOptions former)
    {
        if (former is not { Connection: null, ClusterFile: null, StoresData: true }) return;
        if (!plan.HostsNode && options.Value.Connection is null) return;
        string root = Path.GetFullPath(services.GetService<IHostEnvironment>()?.ContentRootPath is { Length: > 0 } given ? given : ".");
        string before = FullPath(former.DataDirectory, root), remedy = "If the application does not need that data, remove the folder.";
        if (plan.HostsNode)
        {
            string? node = plan.Node is null ? null : plan.Configuration.Find(plan.Node).Data;
            string folder = FullPath(Path.GetDirectoryName(node) ?? options.Value.DataDirectory, root);
            // Within one folder, the node's own search finds data under another name.
            if (folder == before || (node is null ? FindNode(folder) is not null : ClusterFile.HasNode(node))) return;
            remedy = $"To keep that data, move its folder to '{node ?? folder}'. " + remedy;
        }

        if (FindNode(before) is not { } data) return;
        throw new ClusterException(ClusterError.DataDirectory, $"'{data}' has data that this process would not use, because the section "
            + $"{QuorleansOptions.Section} names another place. Earlier versions ignored that section with services.AddOrleans. {remedy}");
    }

    private static string? FindNode(string folder) => Directory.Exists(folder)
        ? Directory.EnumerateDirectories(folder).Order(StringComparer.Ordinal).FirstOrDefault(ClusterFile.HasNode)
        : null;

    private static string FullPath(string path, string root) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path, root));

    private static bool Is(IConfigurationSection setting, params string[] names) =>
        names.Contains(setting.Key, StringComparer.OrdinalIgnoreCase);

    [LoggerMessage(76, LogLevel.Warning, "{Setting} in the configuration has no effect. The options of the store belong in {Section}.")]
    private partial void LogMisplaced(string setting, string section);
}
