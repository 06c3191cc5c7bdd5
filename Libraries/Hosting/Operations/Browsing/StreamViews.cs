using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Hosting.Browsing;

/// <summary>The queues of all stream providers, and the events that were set aside.</summary>
internal static class StreamViews
{
    private const int RowsOfOverview = 10;

    public static async Task<View> ListAsync(Visit visit)
    {
        List<Html> sections = [];
        GrainNames names = await visit.ReadNamesAsync(null);
        await foreach (StreamStore provider in StreamStore.ListAsync(visit.Store, TimeProvider.System, visit.Stop))
        {
            QueueFigures[] queues = await QueueFigures.ReadAsync(provider, visit.Stop);
            IEnumerable<Html?[]> rows = queues.Select(queue => new Html?[]
            {
                Show.Cell(queue.Number), Show.Cell(queue.Backlog.Events), Show.Cell(Show.Size(queue.Backlog.Bytes)),
                Show.Cell(queue.Age is { } age ? BackupAlarms.Format((long)age.TotalMilliseconds) : "–"),
                queue.SetAside == 0 ? Show.Cell(0) : Show.Link(To(provider, queue.Number), Show.Count(queue.SetAside, "event")),
                Show.Cell(queue.Kept.Events), Show.Cell(queue.Outbox),
            });
            List<Html> failures = await queues.Where(static queue => queue.SetAside > 0).Select(queue => provider.Queues[queue.Number])
                .ToAsyncEnumerable()
                .SelectMany(queue => queue.ListAsideAsync(long.MaxValue, visit.Stop).Select(one => Describe(names, queue, one)))
                .Take(RowsOfOverview).ToListAsync(visit.Stop);
            sections.Add(Show.Section(
                $"Provider {NameOf(provider)}",
                Show.Table(["Queue", "Backlog", "Backlog size", "Age", "Set aside", "Kept", "Outbox"], rows, "")));
            Html? more = failures.Count < RowsOfOverview ? null : Show.Note("The links in the table lead to all of them.");
            if (failures.Count > 0) sections.Add(Show.Section($"Set aside in {NameOf(provider)}", $"{failures}{more}"));
        }

        return new View("Streams", sections.Count == 0 ? Show.Note("No stream provider has stored an event.") : Html.Of($"{sections}"));
    }

    public static async Task<View> ListAsideAsync(Visit visit)
    {
        StreamStore? provider = await StreamStore.ListAsync(visit.Store, TimeProvider.System, visit.Stop)
            .FirstOrDefaultAsync(one => one.Name == visit.Text("provider"), visit.Stop);
        QueueLog queue = provider?.Queues.FirstOrDefault(one => one.Number == visit.Number("queue"))
            ?? throw new ArgumentException("There is no such queue.");
        GrainNames names = await visit.ReadNamesAsync(null);
        (List<Html> failures, Address? next, long last) = ([], null, 0);
        await foreach (SetAsideRecord failure in queue.ListAsideAsync(visit.Number("from") ?? 0, long.MaxValue, visit.Stop))
        {
            // The failures of one record in several subscriptions share a position.
            if (failures.Count >= Visit.PageRows && failure.Sequence != last)
            {
                next = To(provider, queue.Number).With("from", failure.Sequence);
                break;
            }

            failures.Add(Describe(names, queue, failure));
            last = failure.Sequence;
        }

        Html note = Show.Note(failures.Count == 0 ? "No events are set aside." : "“quorleans streams discard ID” deletes an event.");
        return new View(
            FormattableString.Invariant($"Set aside in queue {queue.Number} of {NameOf(provider)}"),
            $"<section>{note}{failures}{Show.Next(next)}</section>") { Trail = Show.Link(new Address("streams"), "Streams") };
    }

    private static string NameOf(StreamStore provider) => Show.Name(Uri.UnescapeDataString(provider.Name));

    private static Address To(StreamStore provider, int queue) => new Address("aside").With("provider", provider.Name).With("queue", queue);

    private static Html? StackOf(SetAsideRecord failure) =>
        failure.StackTrace is [_, ..] stack ? Html.Of($"<details><summary>Stack trace</summary>{Show.Error(stack)}</details>") : null;

    private static Html Describe(GrainNames names, QueueLog queue, SetAsideRecord failure) => $"""
        <dl><dt>Id</dt><dd><code>{queue.IdOf(failure)}</code></dd><dt>Stream</dt><dd>{Show.Name(failure.Stream)}</dd>
        <dt>Subscriber</dt><dd>{names.Of(failure.Subscriber)}</dd>
        <dt>Sent</dt><dd>{Show.Count(failure.Events, "event")} at {Show.Time(failure.SentAt)}</dd>
        <dt>Set aside</dt><dd>{Show.Time(failure.FailedAt)}</dd>
        <dt>Content</dt><dd>{(failure.Content is { } content ? Show.JsonLines(content) : Show.Note("The silo has not recorded it."))}</dd>
        <dt>Error</dt><dd><div class="bad">{Show.Error(failure.Error)}</div>{StackOf(failure)}</dd>
        <dt>Resend</dt><dd><code class="command">quorleans streams resend {queue.IdOf(failure)}</code></dd></dl>
        """;
}
