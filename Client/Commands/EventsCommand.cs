using System.CommandLine;

namespace Quorleans.Client.Commands;

/// <summary><c>events</c>: what has happened in the cluster.</summary>
internal sealed class EventsCommand : NodeAdminCommand
{
    private const int DefaultLimit = 50;
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly Option<bool> _follow = new("--follow", "-f") { Description = "Go on printing new events, until Ctrl-C." };

    private readonly Option<string?> _since = new("--since")
    {
        Description = $"Only events of the last 10m, 2h or 7d, or from a time on: {TypedTime.Forms}.", HelpName = "TIME",
    };

    private readonly Option<int> _limit = new("--limit")
    {
        Description = "The number of past events; 0: all.", HelpName = "N", DefaultValueFactory = static _ => DefaultLimit,
    };

    public EventsCommand(ClientContext context)
        : base(context, "events", "List what has happened: elections, lost nodes, moves, alarms.",
            "Merges the lists of all nodes that answer, oldest event first. It needs no majority, and the lists survive restarts. "
            + "Times are local. Standard error names the nodes whose lists are missing.",
            "events", "events --follow", "events --since 2h --limit 0", "events --json")
    {
        Add(_follow);
        Add(_since);
        Add(_limit);
        _limit.InRange(0, int.MaxValue);
    }

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, INodeAdmin nodes, CancellationToken cancellationToken)
    {
        long sinceMs = parsed.GetValue(_since) is { } since ? ParseTime(since).ToUnixTimeMilliseconds() : 0;
        EventPrinter printer = new(Output, Context.Time.LocalTimeZone, Json(parsed));
        printer.WritePast(await nodes.GetEventsAsync(sinceMs, cancellationToken), parsed.GetValue(_limit));
        try
        {
            while (parsed.GetValue(_follow))
            {
                await Task.Delay(Pause, Context.Time, cancellationToken);
                await PollAsync(nodes, printer, sinceMs, cancellationToken);
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The usual end. The terminal shows ^C in a line of its own.
            if (Output.IsErrorTerminal) Output.Error.WriteLine();
        }

        return ExitCode.Ok;
    }

    // Each poll reads all events, because a node that returns brings some with earlier times.
    private static async Task PollAsync(INodeAdmin nodes, EventPrinter printer, long sinceMs, CancellationToken cancellationToken)
    {
        try
        {
            printer.WriteNew(await nodes.GetEventsAsync(sinceMs, cancellationToken));
        }
        catch (ClientException e)
        {
            printer.WriteFailure(e.Message);
        }
    }

    private DateTimeOffset ParseTime(string text)
    {
        bool isDuration = text is [.., >= '0' and <= '9', 's' or 'm' or 'h' or 'd'];
        return isDuration ? Context.Time.GetUtcNow() - Duration.Parse(text) : TypedTime.Parse(text, Context.Time);
    }
}
