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
            + "the outbox are committed with a grain's state, and wait to enter the queue. If events wait for a set time, Timed "
            + "counts them, and Late is the time for which the oldest one has been due.",
            "streams", "streams --provider orders --json", "streams failed")
    {
        Add(_provider);
        Add(new StreamsFailedCommand(context));
        Add(new StreamsResendCommand(context));
        Add(new StreamsDiscardCommand(context));
        Add(new StreamsForgetCommand(context));
        Add(new StreamsDropCommand(context));
    }

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        List<Row> rows = [];
        foreach (StreamStore provider in await StreamProviders.FindAsync(Context, cluster, parsed.GetValue(_provider), cancellationToken))
        {
            // In this order, an event that moves meanwhile is counted twice rather than not at all.
            TimedBacklog[] timed = await Task.WhenAll(
                provider.Outboxes.Select(outbox => outbox.Timed.ReadBacklogAsync(Context.Time.GetUtcNow(), cancellationToken)));
            QueueFigures[] queues = await QueueFigures.ReadAsync(provider, cancellationToken);
            rows.AddRange(queues.Select(queue => new Row(provider.Name, queue, timed[queue.Number])));
        }

        if (Json(parsed)) rows.ForEach(row => WriteJson(row.Provider, row.Queue, row.Timed));
        else if (rows.Count == 0) Output.Out.WriteLine("no stream provider has stored an event");
        else WriteTable(rows);
        return ExitCode.Ok;
    }

    private void WriteTable(List<Row> rows)
    {
        string[] figures = ["Queue", "Backlog", "Backlog size", "Age", "Set aside", "Kept", "Kept size", "Outbox"];
        if (rows.Exists(static row => row.Timed.Events > 0)) figures = [.. figures, "Timed", "Late"];
        FittedTable table = new(["Provider", .. figures]) { Numbers = figures, Optional = ["Kept size", "Backlog size", "Kept"] };
        foreach (Row row in rows) table.AddRow([Markup.Escape(row.Provider), .. CellsOf(row.Queue, row.Timed).Take(figures.Length)]);
        table.Write(Output);
    }

    private static string[] CellsOf(QueueFigures queue, TimedBacklog timed) =>
    [
        Text(queue.Number), Text(queue.Backlog.Events), JobReports.Size(queue.Backlog.Bytes),
        queue.Age is { } age ? AgeText(age) : "", Text(queue.SetAside), Text(queue.Kept.Events), JobReports.Size(queue.Kept.Bytes),
        Text(queue.Outbox), Text(timed.Events), timed.Lateness > TimeSpan.Zero ? AgeText(timed.Lateness) : "",
    ];

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static string AgeText(TimeSpan age) => age.TotalMinutes switch
    {
        < 2 => string.Create(CultureInfo.InvariantCulture, $"{age.TotalSeconds:F1} s"),
        < 120 => string.Create(CultureInfo.InvariantCulture, $"{age.TotalMinutes:F0} min"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{age.TotalHours:F0} h"),
    };

    private void WriteJson(string provider, QueueFigures queue, TimedBacklog timed) => Output.WriteJson(line =>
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
        line.WriteNumber("timed", timed.Events);
        line.WriteNumber("lateMs", (long)timed.Lateness.TotalMilliseconds);
    });

    private sealed record Row(string Provider, QueueFigures Queue, TimedBacklog Timed);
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
