using System.CommandLine;
using Quorleans.Clerk;
using Quorleans.Providers.Streams.Queues;
using Quorleans.Providers.Streams.Subscribers;

namespace Quorleans.Client.Commands;

/// <summary><c>streams forget</c>.</summary>
internal sealed class StreamsForgetCommand : ClusterCommand
{
    private readonly Argument<string> _class = new("CLASS") { Description = "The grain type, as the silos' warning names it." };
    private readonly Option<string?> _provider = StreamProviders.NewOption();

    public StreamsForgetCommand(ClientContext context)
        : base(context, "forget", "Stop keeping events for a subscriber's class that was removed or renamed.",
            "Events wait while no running silo has their subscriber's class. After this command, that class never gets them. A class "
            + "that a running silo has is not affected. The exit status is 3 if no silo has recorded the class.",
            "streams forget warehouse", "streams forget warehouse --provider orders")
    {
        Add(_class);
        Add(_provider);
    }

    /// <inheritdoc/>
    protected override string? OutcomeHint => "repeating the command is safe";

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        string name = parsed.GetRequiredValue(_class);
        bool isFound = false;
        foreach (StreamStore provider in await StreamProviders.FindAsync(Context, cluster, parsed.GetValue(_provider), cancellationToken))
            isFound |= await new SiloRecords(cluster.Clerk.ForSystemKeys(), provider.Name).ForgetAsync(name, cancellationToken);
        if (Json(parsed)) Output.WriteJson(line => line.WriteBoolean("found", isFound));
        else if (isFound) Output.Out.WriteLine("ok");
        if (!isFound) Output.WriteError($"no silo has recorded the grain class '{name}'; the silos' warning 9101 has its name");
        return isFound ? ExitCode.Ok : ExitCode.NotMet;
    }
}
