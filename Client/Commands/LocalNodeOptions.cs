using System.CommandLine;
using Quorleans.Hosting;

namespace Quorleans.Client.Commands;

/// <summary>The options that name a node of this machine: by a data directory, or in a configuration file.</summary>
/// <param name="description">The help text of <see cref="Node"/>.</param>
internal sealed class LocalNodeOptions(string description)
{
    public Option<string?> Node { get; } = new("--node") { Description = description, HelpName = "NAME" };

    public Option<string?> Data { get; } = new("--data")
    {
        Description = "An application's DataDirectory, or a node's own folder, in place of --config.", HelpName = "DIR",
    };

    /// <summary>Adds the options to a command.</summary>
    public void AddTo(Command command)
    {
        command.Add(Node);
        command.Add(Data);
        OptionRules.RefuseEmpty(Node);
        OptionRules.RefuseEmpty(Data);
    }

    /// <summary>Finds the node on this machine's disk or in the file. Its unknown ports are 0.</summary>
    /// <param name="options">The global options.</param>
    /// <param name="parsed">The command line.</param>
    /// <param name="findAdded">Finds a node that the file does not have, and that has not run here.</param>
    /// <exception cref="ClientException">The options name no node.</exception>
    /// <exception cref="ClusterException">There is no such node, or its folder is damaged.</exception>
    public async Task<ConfiguredNode> FindAsync(
        GlobalOptions options, ParseResult parsed, Func<ClusterConfiguration, string, Task<ConfiguredNode>> findAdded)
    {
        string? name = parsed.GetValue(Node);
        if (parsed.GetValue(Data) is { } data) return FindInFolder(HomeFolder.Expand(data, Environment.CurrentDirectory), name);
        if (options.ConfigOf(parsed) is not { } config || name is null)
            throw ClientException.Usage("name the node's data directory with --data, or give --config and --node");
        ClusterConfiguration file = ClusterConfigurationFile.Read(config, options.SecurityOf(parsed).Secret, isPartial: true);
        // A node that was added to the running cluster is in its own list only.
        return file.Nodes.FirstOrDefault(node => node.Name == name)
            ?? file.With(NodesFile.Read(Path.Combine(file.DataFolder, name))).Nodes.FirstOrDefault(node => node.Name == name)
            ?? await findAdded(file, name);
    }

    private static ConfiguredNode FindInFolder(string data, string? name)
    {
        if (SurvivorRecovery.NodeOf(data) is { } own)
            return (name ?? own) == own ? At(own, data) : throw ClientException.Usage($"'{data}' belongs to node {own}, not to {name}");
        if (name is not null) return At(name, Path.Combine(data, name));
        // A renamed copy of a node's folder is not that node. The root of a volume has lost+found, which this user may not read.
        string[] nodes =
        [
            .. from one in Directory.Exists(data) ? new DirectoryInfo(data).GetDirectories() : []
               where ClusterConfigurationFile.IsName(one.Name) && SurvivorRecovery.NodeOf(one.FullName) == one.Name
               select one.Name,
        ];
        return nodes is [var only] ? At(only, Path.Combine(data, only)) : throw ClientException.Usage(nodes.Length == 0
            ? $"'{data}' has no node's data; check the path, or name a new node with --node"
            : $"'{data}' has the nodes {string.Join(", ", nodes.Order(NameOrder.Instance))}; name one with --node");
    }

    private static ConfiguredNode At(string name, string folder) =>
        new() { Name = name, Data = folder, Silo = 0, Gateway = 0, Http = 0, Peer = 0 };
}
