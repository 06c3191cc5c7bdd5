using System.CommandLine;
using Quorleans.Clerk;
using Quorleans.Client.States;
using Quorleans.Hosting;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Client.Commands;

/// <summary><c>streams drop</c>.</summary>
internal sealed class StreamsDropCommand : ClusterCommand
{
    private readonly Argument<string> _provider = new("PROVIDER") { Description = "Its name, or SERVICE/NAME." };
    private readonly Option<bool> _yes = new("--yes") { Description = "Delete the events. Without it, the command only counts them." };
    private readonly Option<bool> _force = new("--force") { Description = "Also if no node reports the provider as removed." };

    public StreamsDropCommand(ClientContext context)
        : base(context, "drop", "Delete the waiting events of a stream provider that was removed or renamed.",
            "It deletes all timed events, also future ones, the outboxes and the backlog; events that are set aside stay. To deliver "
            + "them instead, add the provider to the silos again. Without --yes, the exit status is 3 if events wait.",
            "streams drop orders", "streams drop orders --yes")
    {
        Add(_provider);
        Add(_yes);
        Add(_force);
    }

    /// <inheritdoc/>
    protected override string? OutcomeHint => "repeating the command is safe";

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        string name = parsed.GetRequiredValue(_provider);
        if (await StreamProviders.FindAsync(Context, cluster, name, cancellationToken) is not [var provider])
            throw ClientException.Usage($"several services have a provider '{name}'; write SERVICE/{name}");
        bool drops = parsed.GetValue(_yes);
        if (drops && !parsed.GetValue(_force)) await RequireRemovedAsync(cluster, StreamStore.ProviderIn(provider.Name), cancellationToken);
        long events;
        using (ProgressLine progress = new(Output, Context.Time, drops ? "deleted" : "counted", "events"))
        {
            WaitingEvents waiting = new(cluster.Clerk.ForSystemKeys(), provider);
            events = await waiting.CountAsync(drops, count => progress.Report(count), cancellationToken);
        }

        if (Json(parsed)) Output.WriteJson(line => line.WriteNumber(drops ? "dropped" : "waiting", events));
        else if (drops) Output.Out.WriteLine($"ok, {GrainText.Count(events, "event")} deleted");
        else Output.Out.WriteLine($"--yes would delete {GrainText.Count(events, "event")} of {Uri.UnescapeDataString(provider.Name)}");
        return drops || events == 0 ? ExitCode.Ok : ExitCode.NotMet;
    }

    // After a rename, the old name and the new one are easily confused.
    private static async Task RequireRemovedAsync(ICluster cluster, string provider, CancellationToken cancellationToken)
    {
        ClusterReports reports = await cluster.SurveyAsync(cancellationToken);
        if (reports.Nodes.Any(node => node.Details?.StrandedProviders?.Contains(provider) == true)) return;
        throw new ClientException($"no node reports '{provider}' as removed with waiting events, so it may be in use. The nodes look "
            + "once a minute. To delete its events anyway, add --force");
    }
}
