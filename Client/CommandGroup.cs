using System.CommandLine;
using Quorleans.Client.Commands;

namespace Quorleans.Client;

/// <summary>The commands for one task, as the help lists them.</summary>
internal sealed record CommandGroup(string Title, Command[] Commands)
{
    /// <summary>Creates all commands. Those for an Orleans application come first.</summary>
    public static CommandGroup[] All(ClientContext context) =>
    [
        new("Your application's data",
            [new GrainsCommand(context), new SqlCommand(context), new StreamsCommand(context), new RemindersCommand(context)]),
        new("Health and nodes",
        [
            new DoctorCommand(context), new StatusCommand(context), new NodesCommand(context), new NodeCommand(context),
            new EventsCommand(context), new AutopilotCommand(context),
        ]),
        new("Backups and recovery",
        [
            new ArchiveCommand(context), new BackupCommand(context), new RestoreCommand(context), new RecoverCommand(context),
            new AcceptLossCommand(context),
        ]),
        new("Security", [new SecretCommand(context), new UserCommand(context)]),
        new("Keys and values",
        [
            new GetCommand(context), new PutCommand(context), new DelCommand(context), new ScanCommand(context), new WatchCommand(context),
            new CasCommand(context), new TxnCommand(context), new LeaseCommand(context), new AppendCommand(context),
            .. OperationCommand.All(context), new ExportCommand(context), new ImportCommand(context), new LocateCommand(context),
        ]),
        new("MapReduce", [new MapReduceCommand(context)]),
        new("Replicas and shards, which the autopilot usually manages",
        [
            new GroupsCommand(context), new MembersCommand(context), new TransferLeaderCommand(context), new AddReplicaCommand(context),
            new RemoveReplicaCommand(context), new ReplaceReplicaCommand(context), new ShardsCommand(context),
            new JoinGroupCommand(context), new LeaveGroupCommand(context), new MoveShardCommand(context),
            new RebalanceShardsCommand(context), new QueryCommand(context),
        ]),
        new("Try and test",
            [new DemoCommand(context), new BenchCommand(context), new WorkloadCommand(context), new CheckHistoryCommand(context)]),
    ];

    /// <summary>Lists the commands of some groups, with their descriptions.</summary>
    public static void Write(TextWriter output, IReadOnlyList<CommandGroup> groups, int width)
    {
        int longest = groups.SelectMany(static group => group.Commands).Max(static command => command.Name.Length);
        foreach (CommandGroup group in groups)
        {
            output.WriteLine($"{group.Title}:");
            foreach (Command command in group.Commands)
                output.WriteLine(WordWrap.After($"  {command.Name.PadRight(longest)}  ", command.Description ?? "", width));
            output.WriteLine();
        }
    }
}
