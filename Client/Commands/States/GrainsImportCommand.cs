using System.CommandLine;
using Quorleans.Clerk;
using Quorleans.Client.States;
using Quorleans.Providers.States;

namespace Quorleans.Client.Commands;

/// <summary><c>grains import FILE|-|--redis|--postgres</c>: copies states and reminders into the store.</summary>
internal sealed class GrainsImportCommand : GrainStoreCommand
{
    private readonly Argument<string?> _source = new("FILE")
    {
        Description = "The lines of `grains export`; - is standard input.", Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<bool> _overwrite = new("--overwrite")
    {
        Description = "Also replace newer states, and bring cleared ones back.",
    };

    private readonly Option<bool> _dryRun = new("--dry-run") { Description = "Read and check the source, and write nothing." };
    private readonly Option<bool> _forget = new("--forget")
    {
        Description = "Import nothing, and delete the marks of all earlier imports.",
    };

    private readonly DatabaseOptions _database = new();

    public GrainsImportCommand(ClientContext context)
        : base(context, "import", "Copy states and reminders into the store, from JSON lines, Redis or PostgreSQL.",
            "The command reads and checks the whole source before it writes, and keeps a temporary copy of it in TMPDIR meanwhile. It can "
            + "be repeated: it replaces only the untouched copies of an earlier import, and brings nothing back that was cleared or "
            + "deleted since. For that it keeps a small mark for each state and reminder. Running silos find new reminders within five "
            + "minutes. The command needs the role operate. " + DatabaseOptions.Help,
            "grains import shop.jsonl", "grains import shop.jsonl --service shop-test",
            "gunzip < shop.jsonl.gz | quorleans grains import -", "grains import --redis localhost:6379 --service shop",
            "grains import --postgres env:SHOP_DB --service shop --map cart=cart:string")
    {
        Add(_source);
        Add(_overwrite);
        Add(_dryRun);
        Add(_forget);
        _database.AddTo(this);
        Grains.Service.Description = "Store everything under this ServiceId.";
        Grains.Prefix.Description = "Store everything under this KeyPrefix; \"\" for none.";
        Validators.Add(result =>
        {
            int sources = _database.CountSources(result) + (result.GetResult(_source) is { Tokens.Count: > 0 } ? 1 : 0);
            bool hasSource = sources > 0;
            if (sources > 1) result.AddError("import takes one source: a FILE, --redis or --postgres. Put a connection string in quotes.");
            bool hasOthers = ((Option[])[_overwrite, _dryRun, Grains.Service, Grains.Prefix])
                .Any(one => result.GetResult(one) is { Implicit: false });
            if (result.GetValue(_forget) && (hasSource || hasOthers)) result.AddError("--forget takes no source and no other option.");
            if (!result.GetValue(_forget) && !hasSource) result.AddError(
                "import needs a FILE, - for standard input, --redis or --postgres.");
        });
    }

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(
        ParseResult parsed, ICluster cluster, GrainStore store, CancellationToken cancellationToken)
    {
        await cluster.RequireOperatorAsync(cancellationToken);
        cluster.NameTarget(Output);
        if (parsed.GetValue(_forget)) return await ForgetAsync(parsed, store.Clerk, cancellationToken);
        bool isDry = parsed.GetValue(_dryRun);
        ImportSummary summary = await new GrainImporter(Context, store, parsed.GetValue(_overwrite))
            .ImportAsync(OpenSource(parsed), isDry, cancellationToken);
        if (Json(parsed)) WriteJson(summary);
        else WriteText(summary, isDry);
        return ExitCode.Ok;
    }

    private IImportSource OpenSource(ParseResult parsed)
    {
        if (_database.Open(parsed, Grains.FilterOf(parsed), Context) is { } database) return database;
        string path = parsed.GetValue(_source)!;
        return new JsonLinesSource(
            () => CommandFiles.OpenRead(Context, path), path == "-" ? "standard input" : path, Grains.FilterOf(parsed));
    }

    private void WriteText(ImportSummary summary, bool isDry)
    {
        string items = $"{GrainText.Count(summary.States, "state")} and {GrainText.Count(summary.Reminders, "reminder")}";
        Output.Out.WriteLine(isDry
            ? $"ok, {items} checked; nothing was written"
            : FormattableString.Invariant(
                $"ok, {items}: {summary.Written} written, {summary.Equal} already equal, {summary.Kept} skipped"));
        if (summary.Kept == 0) return;
        Output.Error.WriteLine("skipped, because the store has a newer or cleared one (--overwrite would discard that change):");
        foreach (string item in summary.FirstKept) Output.Error.WriteLine($"  {item}");
        if (summary.Kept > summary.FirstKept.Count) Output.Error.WriteLine($"  and {summary.Kept - summary.FirstKept.Count} more");
    }

    private void WriteJson(ImportSummary summary) => Output.WriteJson(line =>
    {
        line.WriteNumber("states", summary.States);
        line.WriteNumber("reminders", summary.Reminders);
        line.WriteNumber("written", summary.Written);
        line.WriteNumber("equal", summary.Equal);
        line.WriteNumber("skipped", summary.Kept);
    });

    private async Task<int> ForgetAsync(ParseResult parsed, IClerk clerk, CancellationToken cancellationToken)
    {
        long seen = 0, removed;
        using (ProgressLine progress = new(Output, Context.Time, "deleted", "marks"))
        {
            IAsyncEnumerable<ScanItem> marks =
                clerk.ScanAllAsync(new ScanRequest { Prefix = ImportMark.Root.ToArray() }, cancellationToken);
            removed = await clerk.DeleteAllAsync(marks.Select(Count), cancellationToken);

            ScanItem Count(ScanItem mark)
            {
                progress.Report(++seen);
                return mark;
            }
        }

        if (Json(parsed)) Output.WriteJson(line => line.WriteNumber("marks", removed));
        else Output.Out.WriteLine($"ok, {GrainText.Count(removed, "mark")} deleted");
        return ExitCode.Ok;
    }
}
