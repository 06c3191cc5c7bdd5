using System.CommandLine;
using System.Globalization;
using Quorleans.Hosting;

namespace Quorleans.Client.Commands;

/// <summary><c>recover --keep-survivors NODES --node NODE</c>: lets a node continue after a majority was lost forever.</summary>
internal sealed class RecoverCommand : ClientCommand
{
    private static readonly string[] Consequences =
    [
        "Each group that has lost its majority may lose its own latest writes. Then:",
        "- A transaction over several groups may remain in part. Check data that must agree, such as the two sides of a transfer.",
        "- Versions and fencing tokens may be given out again. Stop all holders of locks, and reset the highest token in what they guard.",
        "- Keys with a time to live, leases and locks last longer by the time for which the cluster is down.",
        "- If the cluster has an archive, it does not write it until you have started the survivors and run: archive adopt",
    ];

    private readonly Option<string> _survivors = new("--keep-survivors") { Description = "All surviving nodes, separated by commas. The others must never run again with their old data.", HelpName = "NODE[,...]", Required = true };
    private readonly LocalNodeOptions _node = new("The node on this machine; it must be stopped. Default: the only one in --data.");
    private readonly Option<bool> _yes = new("--yes") { Description = "Change the node. Without this option the command only prints what will be lost." };

    public RecoverCommand(ClientContext context)
        : base(context, "recover", "Continue with the remaining nodes after a majority was lost forever.",
            "Acknowledged writes that only the lost nodes had are lost. Restore a backup instead if that loses less. Stop all survivors, and run the same command on the machine of each, first without --yes. "
            + "Then start them, and give the groups new replicas. The cluster refuses lost nodes that come back; they can join again with an empty data directory. Without --yes the exit status is 1.",
            "recover --keep-survivors n1 --data quorleans", "recover --keep-survivors n1,n4 --node n4 --config cluster.json --yes")
    {
        Add(_survivors);
        _node.AddTo(this);
        Add(_yes);
    }

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        string[] survivors = parsed.GetRequiredValue(_survivors).Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        string name;
        bool yes = parsed.GetValue(_yes);
        try
        {
            ConfiguredNode node =
                await _node.FindAsync(Context.Options, parsed, static (file, unknown) => Task.FromResult(file.Find(unknown)));
            name = node.Name;
            if (!survivors.Contains(name)) throw ClientException.Usage($"--keep-survivors does not name {name}, the node of this machine");
            // Opening the log reads all of it.
            await Task.Run(
                () => SurvivorRecovery.Run(node, survivors, yes, groups => Warn(parsed, groups)), cancellationToken);
        }
        catch (ClusterException e)
        {
            throw new ClientException(e.Message, e);
        }

        if (Json(parsed)) return yes ? ExitCode.Ok : ExitCode.Error;
        Output.Out.WriteLine(yes
            ? $"{name} continues with {string.Join(", ", survivors)}. Start it after the other survivors have been recovered, too."
            : "Nothing was changed. Writes after the last entries above are lost if only the other nodes had them. Repeat the command with --yes to recover the node.");
        return yes ? ExitCode.Ok : ExitCode.Error;
    }

    // The consequences are named in any case: a node does not know the groups of which it has no replica.
    private void Warn(ParseResult parsed, IReadOnlyList<SurvivorRecovery.GroupOutlook> groups)
    {
        foreach (SurvivorRecovery.GroupOutlook group in groups) Write(parsed, group);
        TextWriter text = Json(parsed) ? Output.Error : Output.Out;
        foreach (string line in Consequences) text.WriteLine(line);
        text.Flush();
    }

    private void Write(ParseResult parsed, SurvivorRecovery.GroupOutlook group)
    {
        if (Json(parsed))
        {
            Output.WriteJson(line =>
            {
                line.WriteString("group", group.Group);
                line.WriteString("members", string.Join(',', group.Members));
                line.WriteString("survivors", string.Join(',', group.Survivors));
                line.WriteNumber("lastEntry", group.LastEntry);
            });
            return;
        }

        string what = group.Survivors.Count == 0 ? "no survivor has a replica; restore its keys from a backup"
            : group.HasMajority ? "nothing is lost"
            : "may lack the latest acknowledged writes";
        Output.Out.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{group.Group,-8} {string.Join(' ', group.Members)} → {string.Join(' ', group.Survivors)}, up to entry {group.LastEntry}: {what}"));
    }
}
