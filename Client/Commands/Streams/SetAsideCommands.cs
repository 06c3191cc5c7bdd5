using System.CommandLine;
using System.Runtime.CompilerServices;
using System.Text;
using Quorleans.Client.States;
using Quorleans.Hosting.Browsing;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Client.Commands;

/// <summary>A command on events that are set aside.</summary>
internal abstract class SetAsideCommand : ClusterCommand
{
    private readonly Option<string?> _provider = StreamProviders.NewOption();

    protected SetAsideCommand(ClientContext context, string name, string description, string details, params string[] examples)
        : base(context, name, description, details, examples) => Add(_provider);

    /// <summary>Lists the records queue by queue, each in the order of sending. Records that are sent meanwhile are left out.</summary>
    protected async IAsyncEnumerable<(string Provider, QueueLog Queue, SetAsideRecord Failure)> ListAsync(
        ParseResult parsed, ICluster cluster, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        foreach (StreamStore provider in await StreamProviders.FindAsync(Context, cluster, parsed.GetValue(_provider), cancellationToken))
        {
            foreach (QueueLog queue in provider.Queues)
            {
                long end = (await queue.ReadPositionsAsync(cancellationToken)).End.Sequence;
                await foreach (SetAsideRecord failure in queue.ListAsideAsync(end, cancellationToken))
                    yield return (provider.Name, queue, failure);
            }
        }
    }
}

/// <summary><c>streams failed</c>.</summary>
internal sealed class StreamsFailedCommand(ClientContext context) : SetAsideCommand(
    context, "failed", "List the events that were set aside, with their content, the subscriber and its error.",
    "The events of one OnNextBatchAsync that have failed share one id.", "streams failed", "streams failed --provider orders")
{
    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        bool isEmpty = true;
        GrainStore store = await GrainStoreCommand.ExplainAsync(() => GrainStore.OpenAsync(cluster, null, cancellationToken));
        await foreach ((string provider, QueueLog queue, SetAsideRecord failure) in ListAsync(parsed, cluster, cancellationToken))
        {
            isEmpty = false;
            string id = queue.IdOf(failure), resend = $"quorleans streams resend {id}{Context.Options.Repeat(parsed)}";
            if (Json(parsed)) WriteJson(id, provider, failure, resend);
            else WriteText(id, provider, store.Names.Of(failure.Subscriber), failure, resend);
        }

        if (isEmpty && !Json(parsed)) Output.Out.WriteLine("no events are set aside");
        return ExitCode.Ok;
    }

    private void WriteText(string id, string provider, string subscriber, SetAsideRecord failure, string resend)
    {
        Output.Out.WriteLine(id);
        Line("stream", $"{failure.Stream} of {provider}");
        Output.Out.WriteLine($"  subscriber:  {subscriber}");
        Line("events", FormattableString.Invariant($"{failure.Events}, sent {failure.SentAt:u}, set aside {failure.FailedAt:u}"));
        Lines("content", failure.Content);
        Line("error", failure.Error);
        Lines("stack trace", failure.StackTrace);
        Output.Out.WriteLine($"  resend:      {resend}");

        void Lines(string name, string? text)
        {
            string[] lines = text?.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) ?? [];
            foreach ((int i, string line) in lines.Index())
                Output.Out.WriteLine($"  {(i == 0 ? name + ":" : ""),-12} {Show.Json(Encoding.UTF8.GetBytes(line), int.MaxValue)}");
        }

        void Line(string name, string text) => Output.Out.WriteLine($"  {name + ":",-12} {JobReports.Escape(text)}");
    }

    private void WriteJson(string id, string provider, SetAsideRecord failure, string resend) => Output.WriteJson(line =>
    {
        line.WriteString("id", id);
        line.WriteString("provider", provider);
        line.WriteString("stream", failure.Stream);
        line.WriteString("subscriber", failure.Subscriber);
        line.WriteNumber("events", failure.Events);
        line.WriteString("sentAt", failure.SentAt);
        line.WriteString("failedAt", failure.FailedAt);
        line.WriteString("error", failure.Error);
        line.WriteString("content", failure.Content);
        line.WriteString("stackTrace", failure.StackTrace);
        line.WriteString("resendCommand", resend);
    });
}

/// <summary>A command that removes events from those that are set aside.</summary>
internal abstract class SetAsideChangeCommand : SetAsideCommand
{
    private readonly Argument<string[]> _ids = new("ID") { Description = "Ids from streams failed.", Arity = ArgumentArity.ZeroOrMore };
    private readonly Option<bool> _all = new("--all") { Description = "All events that are set aside." };
    private readonly string _done;

    protected SetAsideChangeCommand(ClientContext context, string name, string done, string description, string details)
        : base(context, name, description, $"{details} The exit status is 3 if an id is not found.",
            $"streams {name} 3-65c2a1f0e4b10-6f1c0d2e9a7b4c55b1e08d3f27a4c9e1", $"streams {name} --all --provider orders")
    {
        _done = done;
        Add(_ids);
        Add(_all);
        Validators.Add(result =>
        {
            if (result.GetValue(_all) == result.GetResult(_ids) is { Tokens.Count: > 0 }) result.AddError("Name either ids or --all.");
        });
    }

    /// <inheritdoc/>
    protected override string? OutcomeHint => "streams failed lists the events that are left, and repeating the command is safe";

    /// <summary>Changes one record.</summary>
    /// <returns>False if it is not set aside any more.</returns>
    protected abstract Task<bool> ChangeAsync(
        ParseResult parsed, QueueLog queue, SetAsideRecord failure, CancellationToken cancellationToken);

    /// <inheritdoc/>
    protected sealed override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        HashSet<string> missing = new(parsed.GetValue(_ids) ?? [], StringComparer.OrdinalIgnoreCase);
        (long records, long events) = (0, 0);
        using (ProgressLine progress = new(Output, Context.Time, _done))
        {
            await foreach ((_, QueueLog queue, SetAsideRecord failure) in ListAsync(parsed, cluster, cancellationToken))
            {
                if (!parsed.GetValue(_all) && !missing.Contains(queue.IdOf(failure))) continue;
                if (!await ChangeAsync(parsed, queue, failure, cancellationToken)) continue;
                missing.Remove(queue.IdOf(failure));
                events += failure.Events;
                progress.Report(++records);
            }
        }

        if (Json(parsed)) Output.WriteJson(line => line.WriteNumber("events", events));
        else if (missing.Count == 0 || events > 0) Output.Out.WriteLine(FormattableString.Invariant($"ok, {events} events {_done}"));
        foreach (string id in missing) Output.WriteError($"no event with the id '{id}' is set aside; streams failed lists them");
        return missing.Count == 0 ? ExitCode.Ok : ExitCode.NotMet;
    }
}

/// <summary><c>streams resend</c>.</summary>
internal sealed class StreamsResendCommand : SetAsideChangeCommand
{
    private readonly Option<bool> _toAll = new("--to-all-subscribers")
    {
        Description = "Send to all subscribers of the stream. Use it if the subscription that failed has ended.",
    };

    public StreamsResendCommand(ClientContext context)
        : base(context, "resend", "sent again", "Send events that were set aside again, to the subscription that failed.",
            "They move to the end of their stream, in their order, and get new sequence tokens.") => Add(_toAll);

    /// <inheritdoc/>
    protected override Task<bool> ChangeAsync(
        ParseResult parsed, QueueLog queue, SetAsideRecord failure, CancellationToken cancellationToken) =>
        queue.ResendAsync(failure, parsed.GetValue(_toAll), cancellationToken);
}

/// <summary><c>streams discard</c>.</summary>
internal sealed class StreamsDiscardCommand(ClientContext context) : SetAsideChangeCommand(
    context, "discard", "discarded", "Delete events that were set aside.", "Their subscriber never gets them.")
{
    /// <inheritdoc/>
    protected override Task<bool> ChangeAsync(
        ParseResult parsed, QueueLog queue, SetAsideRecord failure, CancellationToken cancellationToken) =>
        queue.DiscardAsync(failure, cancellationToken);
}
