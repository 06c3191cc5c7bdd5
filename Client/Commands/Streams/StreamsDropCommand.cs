using System.CommandLine;
using Quorleans.Clerk;
using Quorleans.Client.States;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Client.Commands;

/// <summary><c>streams drop</c>.</summary>
internal sealed class StreamsDropCommand : ClusterCommand
{
    private readonly Argument<string> _provider = new("PROVIDER") { Description = "Its name, or SERVICE/NAME." };
    private readonly Option<bool> _yes = new("--yes") { Description = "Delete the events. Without it, the command only counts them." };

    public StreamsDropCommand(ClientContext context)
        : base(context, "drop", "Delete the waiting events of a stream provider that was removed or renamed.",
            "It deletes all timed events, also future ones, the outboxes and the backlog; events that are set aside stay. To deliver "
            + "them instead, add the provider to the silos again. Without --yes, the exit status is 3 if events wait.",
            "streams drop orders", "streams drop orders --yes")
    {
        Add(_provider);
        Add(_yes);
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
}
