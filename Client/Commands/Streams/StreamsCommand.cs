using System.CommandLine;
using System.Globalization;
using Quorleans.Clerk;
using Quorleans.Providers.Streams.Queues;
using Spectre.Console;

namespace Quorleans.Client.Commands;

/// <summary><c>streams</c>: the backlog of each queue of the stream providers.</summary>
internal sealed class StreamsCommand : ClusterCommand
{
    private readonly Option<string?> _provider = StreamProviders.NewOption();

    public StreamsCommand(ClientContext context)
        : base(context, "streams", "Show the backlog of Orleans streams, and handle events that were set aside.",
            "The backlog of a queue counts from its oldest event that a subscriber still needs, and Age is the age of that event. Kept "
            + "events are delivered, and remain for rewinding. Events that a subscriber kept failing on are set aside. Events in "
            + "the outbox are committed with a grain's state, and wait to enter the queue.",
            "streams", "streams --provider orders --json", "streams failed")
    {
        Add(_provider);
        Add(new StreamsFailedCommand(context));
        Add(new StreamsResendCommand(context));
        Add(new StreamsDiscardCommand(context));
        Add(new StreamsForgetCommand(context));
    }

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        string[] figures = ["Queue", "Backlog", "Backlog size", "Age", "Set aside", "Kept", "Kept size", "Outbox"];
        FittedTable table = new(["Provider", .. figures]) { Numbers = figures, Optional = ["Kept size", "Backlog size", "Kept"] };
        foreach (StreamStore provider in await StreamProviders.FindAsync(Context, cluster, parsed.GetValue(_provider), cancellationToken))
        {
            foreach (QueueFigures queue in await QueueFigures.ReadAsync(provider, cancellationToken))
            {
                if (Json(parsed)) WriteJson(provider.Name, queue);
                else AddRow(table, provider.Name, queue);
            }
        }

        if (Json(parsed)) return ExitCode.Ok;
        if (table.RowCount == 0) Output.Out.WriteLine("no stream provider has stored an event");
        else table.Write(Output);
        return ExitCode.Ok;
    }

    private static void AddRow(FittedTable table, string provider, QueueFigures queue) => table.AddRow(
        Markup.Escape(provider), Text(queue.Number), Text(queue.Backlog.Events), JobReports.Size(queue.Backlog.Bytes),
        queue.Age is { } age ? AgeText(age) : "", Text(queue.SetAside), Text(queue.Kept.Events), JobReports.Size(queue.Kept.Bytes),
        Text(queue.Outbox));

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static string AgeText(TimeSpan age) => age.TotalMinutes switch
    {
        < 2 => string.Create(CultureInfo.InvariantCulture, $"{age.TotalSeconds:F1} s"),
        < 120 => string.Create(CultureInfo.InvariantCulture, $"{age.TotalMinutes:F0} min"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{age.TotalHours:F0} h"),
    };

    private void WriteJson(string provider, QueueFigures queue) => Output.WriteJson(line =>
    {
        line.WriteString("provider", provider);
        line.WriteNumber("queue", queue.Number);
        line.WriteNumber("outbox", queue.Outbox);
        line.WriteNumber("backlog", queue.Backlog.Events);
        line.WriteNumber("backlogBytes", queue.Backlog.Bytes);
        line.WriteNumber("ageMs", (long)queue.Age.GetValueOrDefault().TotalMilliseconds);
        line.WriteNumber("setAside", queue.SetAside);
        line.WriteNumber("kept", queue.Kept.Events);
        line.WriteNumber("keptBytes", queue.Kept.Bytes);
    });
}

/// <summary>Selects stream providers.</summary>
internal static class StreamProviders
{
    /// <summary>The option <c>--provider</c>.</summary>
    public static Option<string?> NewOption()
    {
        Option<string?> option = new("--provider") { Description = "Only this provider: NAME or SERVICE/NAME.", HelpName = "NAME" };
        OptionRules.RefuseEmpty(option);
        return option;
    }

    /// <summary>The providers with a name; all for null.</summary>
    /// <exception cref="ClientException">No provider has the name.</exception>
    public static async Task<List<StreamStore>> FindAsync(
        ClientContext context, ICluster cluster, string? name, CancellationToken cancellationToken)
    {
        List<StreamStore> all =
            await StreamStore.ListAsync(cluster.Clerk.ForSystemKeys(), context.Time, cancellationToken).ToListAsync(cancellationToken);
        if (name is null) return all;
        List<StreamStore> found = all.FindAll(provider => Names(provider.Name) || Names(provider.Name.Split('/')[1]));
        if (found.Count > 0) return found;
        string known = all.Count == 0 ? "" : $"; there are {string.Join(", ", all.Select(static provider => provider.Name))}";
        throw ClientException.Usage($"no stream provider '{name}' has stored an event{known}");

        bool Names(string escaped) => escaped == name || Uri.UnescapeDataString(escaped) == name;
    }
}
