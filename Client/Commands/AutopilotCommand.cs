using System.CommandLine;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.KeyValue;

namespace Quorleans.Client.Commands;

/// <summary><c>autopilot plan|pause|resume</c>: shows and switches the autopilot.</summary>
internal sealed class AutopilotCommand : Command
{
    public AutopilotCommand(ClientContext context)
        : base("autopilot", "Show, pause and resume the autopilot, which repairs, grows and balances the cluster.")
    {
        Add(new PlanCommand(context));
        Add(new PauseCommand(context));
        Add(new ResumeCommand(context));
    }

    /// <summary>Finds the node that runs the planner.</summary>
    private static async Task<string> FindPlannerAsync(ICluster cluster, CancellationToken cancellationToken)
    {
        ReplicaStatus leader =
            await MembershipCommand.ExplainAsync(() => cluster.Members.GetMembersAsync(GroupNames.Members, cancellationToken));
        return leader.ClusterVersion >= ClusterFormats.Autopilot
            ? leader.Node
            : throw new ClientException($"this cluster has no autopilot yet. {AutopilotTexts.NeedsVersion}");
    }

    private sealed class PlanCommand(ClientContext context) : ClusterCommand(context, "plan",
        "Show the autopilot's next steps with their reasons. Changes nothing.",
        "It also shows the last steps, the manual placements that the autopilot keeps, and departed nodes. While the autopilot is paused "
        + "or off, the steps are those that it would take.",
        "autopilot plan", "autopilot plan --json")
    {
        protected override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
        {
            string node = await FindPlannerAsync(cluster, cancellationToken);
            AutopilotStatus status = await cluster.AskAutopilotAsync(node, static autopilot => autopilot.Plan(), cancellationToken);
            if (Json(parsed)) Output.WriteAutopilotLine(status);
            else Output.WriteAutopilot(status, isBrief: false);
            return ExitCode.Ok;
        }
    }

    private abstract class SwitchCommand(ClientContext context, string name, string description, string details, params string[] examples)
        : ClusterCommand(context, name, description, details, examples)
    {
        protected override string? OutcomeHint => "autopilot plan shows the state, and repeating the command does no harm";

        protected async Task<int> SwitchAsync(ParseResult parsed, ICluster cluster, bool isOn, bool forgets,
            CancellationToken cancellationToken)
        {
            string node = await FindPlannerAsync(cluster, cancellationToken), state = isOn ? AutopilotStatus.On : AutopilotStatus.Paused;
            if (await cluster.AskAutopilotAsync(node, autopilot => autopilot.Switch(isOn, forgets), cancellationToken) is { } refusal)
                throw new ClientException($"the autopilot was not {(isOn ? "resumed" : "paused")}. {refusal}");
            if (Json(parsed)) Output.WriteJson(line => line.WriteString("state", state));
            else Output.Out.WriteLine($"the autopilot is {state}");
            return ExitCode.Ok;
        }
    }

    private sealed class PauseCommand(ClientContext context) : SwitchCommand(context, "pause",
        "Stop the autopilot until it is resumed, for example for maintenance.",
        "The pause outlasts restarts. Copies and shard moves that have begun continue. Nothing is repaired meanwhile.", "autopilot pause")
    {
        protected override Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken) =>
            SwitchAsync(parsed, cluster, isOn: false, forgets: false, cancellationToken);
    }

    private sealed class ResumeCommand : SwitchCommand
    {
        private readonly Option<bool> _forget = new("--forget-manual")
        {
            Description = "Let the autopilot change the replicas, leaders and shards that were placed by hand.",
        };

        public ResumeCommand(ClientContext context)
            : base(context, "resume", "Switch the autopilot on, after a pause or in a cluster that began without it.",
                "Run autopilot plan first to see its steps.", "autopilot resume", "autopilot resume --forget-manual") => Add(_forget);

        protected override Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken) =>
            SwitchAsync(parsed, cluster, isOn: true, parsed.GetValue(_forget), cancellationToken);
    }
}
