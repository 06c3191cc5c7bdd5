using System.Buffers;
using System.CommandLine;
using Quorleans.Client.States;
using Quorleans.KeyValue;
using Quorleans.Providers.States;

namespace Quorleans.Client.Commands;

/// <summary><c>grains export FILE|-</c>: writes states and reminders as JSON lines.</summary>
internal sealed class GrainsExportCommand : GrainStoreCommand
{
    private const int BufferBytes = 1 << 16;
    private readonly Argument<string> _file = new("FILE")
    {
        Description = "The file to write; - is standard output.", DefaultValueFactory = _ => "-",
    };

    private readonly Option<string?> _type = new("--type") { Description = "Only grains of this type.", HelpName = "TYPE" };
    private readonly Option<bool> _overwrite = new("--overwrite") { Description = "Replace an existing file." };

    public GrainsExportCommand(ClientContext context)
        : base(context, "export", "Write states and reminders as JSON lines, for `grains import` and other tools.",
            "The lines are a consistent snapshot, and include cleared states. The first and the last line mark the export, so that an "
            + "import notices a file that was cut off. The command needs the role operate.",
            "grains export shop.jsonl", "grains export --type cart | jq 'select(.state) | .key'")
    {
        Add(_file);
        Add(_type);
        Add(_overwrite);
        OptionRules.RefuseEmpty(_type);
    }

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(
        ParseResult parsed, ICluster cluster, GrainStore store, CancellationToken cancellationToken)
    {
        string path = parsed.GetRequiredValue(_file);
        GrainType? type = parsed.GetValue(_type) is { } name ? GrainOptions.TypeOf(name) : null;
        ScopeFilter scopes = Grains.FilterOf(parsed);
        GrainLines lines = new(path == "-" && Output.IsTerminal);
        long states = 0, reminders = 0;
        bool lacksEvents = false, lacksTimed = false;
        // The snapshot has every write up to this time.
        DateTimeOffset time = Context.Time.GetUtcNow();
        await CommandFiles.WriteAsync(
            Context, path, parsed.GetValue(_overwrite),
            file => GrainSnapshot.UseAsync(cluster, read => WriteAsync(read, file), cancellationToken));
        if (lacksEvents) Output.Error.WriteLine("warning: events wait in outboxes, and an export has none; see `streams`, or use `backup`");
        if (lacksTimed) Output.Error.WriteLine("warning: timed events wait, and an export has none; schedule them again, or use `backup`");
        if (path == "-") return ExitCode.Ok;
        if (Json(parsed)) Output.WriteRaw(lines.End(states, reminders).Span);
        else Output.Out.WriteLine($"ok, {GrainText.Count(states, "state")} and {GrainText.Count(reminders, "reminder")} exported");
        return ExitCode.Ok;

        async Task WriteAsync(RangeReader read, Stream file)
        {
            using ProgressLine progress = new(Output, Context.Time, "exported", "states and reminders");
            ArrayBufferWriter<byte> buffer = new(BufferBytes);
            buffer.Write(lines.Begin(time).Span);
            long bytes = 0;
            await foreach ((GrainItem item, string? etag) in GrainSnapshot.ReadAsync(read, scopes, type, cancellationToken))
            {
                ReadOnlyMemory<byte> line = item is StateItem state ? lines.Of(state, etag) : lines.Of((ReminderItem)item);
                _ = item is StateItem ? states++ : reminders++;
                progress.Report(states + reminders, bytes += line.Length);
                if (buffer.WrittenCount + line.Length <= BufferBytes)
                {
                    buffer.Write(line.Span);
                    continue;
                }

                await file.WriteAsync(buffer.WrittenMemory, cancellationToken);
                await file.WriteAsync(line, cancellationToken);
                buffer.ResetWrittenCount();
            }

            if (states + reminders == 0 && type is { } unknown)
                throw await GrainOptions.UnknownAsync(store.Catalog, scopes, unknown, cancellationToken);
            if (states + reminders == 0 && scopes != default)
                throw GrainOptions.NotFound("nothing is stored under this service and prefix; see: grains types");
            buffer.Write(lines.End(states, reminders).Span);
            await file.WriteAsync(buffer.WrittenMemory, cancellationToken);
            lacksEvents = await read(KeyRange.OfPrefix("$outbox/"u8.ToArray()), 1, cancellationToken).AnyAsync(cancellationToken);
            lacksTimed = await read(KeyFamilies.TimedEvents.Range, 1, cancellationToken).AnyAsync(cancellationToken);
        }
    }
}
