using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.Json;
using Quorleans.Archive;
using Quorleans.Client.States;
using Quorleans.Hosting;

namespace Quorleans.Client.Commands;

/// <summary>The options and steps of a restore without a cluster: make a plan for several nodes, or write the data of one node.</summary>
internal sealed class WholeRestore
{
    private const int MostNodes = 64, MostPlanBytes = 1 << 20;
    private readonly ClientContext _context;
    private readonly Option<string?> _node = new("--node") { Description = "With --to: the node's name. Default: n1.", HelpName = "NAME" };
    private readonly Option<bool> _embedded = new("--embedded") { Description = "With --to: for Quorleans.Silo without --config." };

    private readonly Option<string?> _to = new("--to")
    {
        Description = "Restore the whole store into this new data directory, without a cluster.", HelpName = "DIR",
    };

    private readonly Option<string?> _nodes = new("--nodes")
    {
        Description = "Write a --plan for a new cluster of these nodes, each with its zone if it has one: n1=a,n2=b,n3=c,n4=a.",
        HelpName = "LIST",
    };

    private readonly Option<string?> _plan = new("--plan")
    {
        Description = "With --nodes: the new file. With --to: restore only the share that it gives to --node.", HelpName = "FILE",
    };

    public WholeRestore(Command command, ClientContext context)
    {
        _context = context;
        foreach (Option option in (Option[])[_to, _node, _nodes, _plan, _embedded]) command.Add(option);
        foreach (Option<string?> option in (Option<string?>[])[_to, _nodes, _plan]) OptionRules.RefuseEmpty(option);
    }

    private ClientOutput Output => _context.Output;

    /// <summary>The option that asks for such a restore; null if there is none.</summary>
    public Option? ChoiceIn(SymbolResult line) => FirstIn(line, _to, _nodes);

    /// <summary>Checks the combination of options.</summary>
    /// <param name="foreign">The command's options for a running cluster.</param>
    /// <param name="planned">Its options that a plan fixes.</param>
    public string? FindMistake(SymbolResult line, Option[] foreign, params Option[] planned)
    {
        if (ChoiceIn(line) is not { } choice) return FirstIn(line, _node, _embedded, _plan) is { } lone ? $"{lone.Name} needs --to." : null;
        Option[] excluded = choice == _to ? [_nodes, .. foreign] : [_node, _embedded, .. foreign];
        if (FirstIn(line, excluded) is { } wrong) return $"{choice.Name} takes no {wrong.Name}.";
        if (FirstIn(line, _plan) is null) return choice == _nodes ? "--nodes needs --plan, the file to write." : null;
        if (choice == _nodes) return null;
        if (FirstIn(line, _node) is null) return "--plan needs --node, the node whose share to restore.";
        if (FirstIn(line, _embedded) is not null) return "--plan takes no --embedded.";
        return FirstIn(line, planned) is { } late ? $"{late.Name} is part of the plan; give it with --nodes." : null;
    }

    /// <summary>Checks the target, so that a mistake shows before the source is read, and runs the restore.</summary>
    /// <param name="restore">Opens the source, and calls <see cref="CompleteAsync"/>. It gets the plan if one was given.</param>
    public async Task<int> RunAsync(ParseResult parsed, Func<RestorePlan?, Task> restore)
    {
        try
        {
            (string Name, string Zone)[] nodes = NodesOf(parsed);
            RestorePlan? plan = null;
            if (FolderOf(parsed) is { } folder)
            {
                new RestoredNode(folder, nodes[0].Name).RequireEmpty();
                if (parsed.GetValue(_plan) is { } path) plan = await ReadPlanAsync(path, nodes[0].Name);
            }
            else if (Path.Exists(PlanPathOf(parsed)))
            {
                throw ClientException.Usage($"{parsed.GetValue(_plan)} exists. All nodes need the same plan, so it is never replaced");
            }

            await restore(plan);
            return ExitCode.Ok;
        }
        catch (ClusterException e)
        {
            throw new ClientException(e.Message, e);
        }
        catch (OperationCanceledException e)
        {
            throw new ClientException("cancelled; nothing was restored", e);
        }
    }

    public Task<RestorePlan> PlanAsync(ParseResult parsed, IRestoreSource source, CancellationToken cancellationToken) =>
        RestorePlan.MakeAsync(source, NodesOf(parsed), cancellationToken);

    /// <summary>Saves the plan, or writes its node.</summary>
    public async Task CompleteAsync(
        ParseResult parsed, RestorePlan plan, IRestoreSource source, bool json, CancellationToken cancellationToken)
    {
        if (plan.Source != source.Id) throw ClientException.Usage("the plan was made for another archive or backup");
        if (FolderOf(parsed) is not { } folder)
        {
            await SavePlanAsync(PlanPathOf(parsed), plan, json);
            return;
        }

        string name = NodesOf(parsed)[0].Name;
        long share = (long)(source.Bytes * plan.ShareOf(name));
        long keys, bytes;
        using (ProgressLine progress = new(Output, _context.Time, "restored"))
        {
            RestoredNode node = new(folder, name)
            {
                IsEmbedded = parsed.GetValue(_embedded), Progress = (count, size) => progress.Report(count, size, share),
            };
            (keys, bytes) = await node.WriteAsync(plan, source, cancellationToken);
        }

        if (json)
        {
            WriteJson(plan, ("keys", keys), ("bytes", bytes));
            return;
        }

        Output.Out.WriteLine($"ok, {GrainText.Count(keys, "key")} ({JobReports.Size(bytes)}) restored as node {name} in {folder}");
        if (plan.Names.Length > 1) Output.Out.WriteLine("Start the nodes when all are restored. Their settings must list them all.");
        else if (plan.Adopts) Output.Out.WriteLine("Start this node first. It takes the archive over; then let the others join.");
        if (plan is { Adopts: false, TimeMs: not null })
            Output.Out.WriteLine("It is a copy, and does not write to this archive until: archive adopt");
    }

    private static Option? FirstIn(SymbolResult line, params Option[] options) =>
        Array.Find(options, option => line.GetResult(option) is { Implicit: false });

    private static string RequireName(string name, string subject) =>
        name.Length is > 0 and < 64 && name.All(static letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_')
            ? name
            : throw ClientException.Usage($"{subject} {GrainText.Quote(name)}; write the name of a node, such as n1");

    private string? FolderOf(ParseResult parsed) =>
        parsed.GetValue(_to) is { } folder ? HomeFolder.Expand(folder, Environment.CurrentDirectory) : null;

    private string PlanPathOf(ParseResult parsed) => HomeFolder.Expand(parsed.GetValue(_plan)!, Environment.CurrentDirectory);

    private (string Name, string Zone)[] NodesOf(ParseResult parsed)
    {
        if (parsed.GetValue(_nodes) is not { } list)
            return [(RequireName(parsed.GetValue(_node) ?? NodeFolders.FirstName, "--node is"), "")];
        (string Name, string Zone)[] nodes =
        [
            .. from entry in list.Split(',')
               let parts = entry.Split('=', 2, StringSplitOptions.TrimEntries)
               select (RequireName(parts[0], "--nodes has"), parts.ElementAtOrDefault(1) ?? ""),
        ];
        bool areDistinct = nodes.DistinctBy(static node => node.Name, StringComparer.OrdinalIgnoreCase).Count() == nodes.Length;
        return areDistinct && nodes.Length is >= 3 and <= MostNodes
            ? nodes
            : throw ClientException.Usage($"--nodes takes 3 to {MostNodes} different names, such as n1,n2,n3,n4");
    }

    private async Task<RestorePlan> ReadPlanAsync(string path, string node)
    {
        using StreamReader file = new(CommandFiles.OpenRead(_context, path));
        char[] text = new char[MostPlanBytes];
        try
        {
            RestorePlan plan = RestorePlan.Decode(new string(text, 0, await file.ReadBlockAsync(text)));
            string[] names = plan.Names;
            return names.Contains(node) ? plan : throw ClientException.Usage($"the plan has no {node}, only {string.Join(", ", names)}");
        }
        catch (JsonException e)
        {
            throw ClientException.Usage($"{path} is not a plan as --nodes has written it. {e.Message}");
        }
    }

    private async Task SavePlanAsync(string path, RestorePlan plan, bool json)
    {
        try
        {
            await File.WriteAllTextAsync(path, plan.Encode() + "\n");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ClientException($"{path} cannot be written: {e.Message}", e);
        }

        if (Enumerable.Range(1, plan.Names.Length).Any(number => !plan.Names.Contains($"n{number}")))
        {
            Output.Error.WriteLine($"warning: the nodes of an application are n1 to n{plan.Names.Length}, whatever their hosts are called."
                + "\n  Only a standalone server can start with the names of this plan.");
        }

        double largest = plan.Names.Max(plan.ShareOf);
        if (json)
        {
            WriteJson(plan, ("nodes", plan.Names.Length), ("groups", plan.Groups.Length));
            return;
        }

        Output.Out.WriteLine($"ok, planned {plan.Names.Length} nodes; each gets at most {Math.Ceiling(100 * largest)} % of the shards");
        Output.Out.WriteLine("Copy the plan to each machine, and restore there with:");
        Output.Out.WriteLine($"  --plan {Path.GetFileName(path)} --node NAME --to DIR");
    }

    private void WriteJson(RestorePlan plan, params (string Name, long Value)[] figures) => Output.WriteJson(line =>
    {
        if (plan.TimeMs is { } timeMs) line.WriteString("time", TimeRange.FormatExactly(timeMs));
        foreach ((string name, long value) in figures) line.WriteNumber(name, value);
    });
}
