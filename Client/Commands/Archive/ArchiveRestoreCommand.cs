using System.CommandLine;
using Quorleans.Archive;
using Quorleans.Hosting;

namespace Quorleans.Client.Commands;

/// <summary><c>archive restore</c>: the whole store into a new directory, or a part of it into the running cluster.</summary>
internal sealed class ArchiveRestoreCommand : ClientCommand
{
    private const string Latest = "latest";
    private readonly ArchiveSource _source;
    private readonly PartialRestore _part;
    private readonly WholeRestore _whole;

    private readonly Option<string?> _at = new("--at")
    {
        Description = $"The time: {TypedTime.Forms}; local if it has no zone. Default with --to: {Latest}.", HelpName = "TIME",
    };

    private readonly Option<bool> _adopt = new("--adopt") { Description = "With --to or --nodes: the new store continues this archive." };
    private readonly Option<bool> _ignoreDigest = new("--ignore-digest")
        { Description = "With --to: only warn if the restored keys differ from the store's digest." };

    public ArchiveRestoreCommand(ClientContext context)
        : base(context, "restore", "Restore the store, a grain, a grain type or a prefix as it was at a time.",
            "--to writes the data of one node; start the application on it, and let further nodes join. For a store that is larger "
            + "than one disk, make a plan with --nodes, and restore each node with it. The other choices write into the "
            + "running cluster, and remove what did not exist at that time. Without --yes they only show the differences, and the exit "
            + "status is 1 if there are some. With it they print a command that undoes the restore.",
            "archive restore --at 14:05 --type cart", "archive restore --at \"10m ago\" --grain cart/ann --yes",
            "archive restore --archive s3://shop-archive/production --to /data --adopt",
            "archive restore --archive /mnt/archive --nodes n1,n2,n3,n4 --plan plan.json")
    {
        Add(_at);
        _whole = new WholeRestore(this, context);
        Add(_adopt);
        Add(_ignoreDigest);
        (_part, _source) = (new PartialRestore(this, context), new ArchiveSource(this));
        Validators.Add(result =>
        {
            bool isWhole = _whole.ChoiceIn(result) is not null;
            Option[] ofWhole = [_adopt, _ignoreDigest];
            if (_part.Choices.Count(option => result.GetResult(option) is not null) != (isWhole ? 0 : 1))
                result.AddError("restore takes one of --to, --grain, --type and --prefix.");
            else if (_whole.FindMistake(result, _part.Options, _at, _adopt) is { } mistake) result.AddError(mistake);
            else if (!isWhole && Array.Find(ofWhole, option => result.GetResult(option) is { Implicit: false }) is { } wrong)
                result.AddError($"{wrong.Name} needs --to.");
            else if (!isWhole && result.GetResult(_at) is null) result.AddError("restore needs --at, the time to go back to.");
        });
    }

    /// <inheritdoc/>
    protected override string? OutcomeHint => "repeat the command";

    /// <summary>Finds a restore point, and says which one it is.</summary>
    public static async Task<RestorePoint> FindAsync(
        ClientOutput output, ArchiveReader archive, long? timeMs, CancellationToken cancellationToken)
    {
        RestorePoint point = await archive.FindAsync(timeMs, cancellationToken);
        point.Warn = problem => output.Error.WriteLine($"warning: {problem}");
        string asked = timeMs is { } wanted ? TimeRange.FormatExactly(wanted) : Latest, found = TimeRange.FormatExactly(point.Cut.TimeMs);
        output.Error.WriteLine(asked == found ? $"Restore point: {found}" : $"Restore point for {asked}: {found}");
        if (timeMs is null && !await archive.EndsBeforeAsync(point.Cut.TimeMs + 1, cancellationToken))
            point.Warn("the archive has later changes, but no base for them; see: archive status");
        return point;
    }

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        long? timeMs = parsed.GetValue(_at) is { } text and not (Latest or "now")
            ? TypedTime.Parse(text, Context.Time).ToUnixTimeMilliseconds()
            : null;
        if (_whole.ChoiceIn(parsed.CommandResult) is null)
            return await GrainStoreCommand.ExplainAsync(() => _part.RunAsync(parsed, _source, timeMs, cancellationToken));
        return await _whole.RunAsync(parsed, plan => RestoreAllAsync(parsed, plan, plan?.TimeMs ?? timeMs, cancellationToken));
    }

    private async Task RestoreAllAsync(ParseResult parsed, RestorePlan? plan, long? timeMs, CancellationToken cancellationToken)
    {
        using OpenArchive archive = await _source.OpenAsync(Context, parsed, null, cancellationToken);
        ArchiveReader reader = await archive.ReadAsync(cancellationToken);
        try
        {
            RestorePoint point = await FindAsync(Output, reader, timeMs, cancellationToken);
            point.IgnoresDigests = parsed.GetValue(_ignoreDigest);
            bool adopts = plan?.Adopts ?? parsed.GetValue(_adopt);
            ArchivedPoint source = new(reader, point, adopts);
            plan ??= await _whole.PlanAsync(parsed, source, cancellationToken) with { TimeMs = point.Cut.TimeMs, Adopts = adopts };
            await _whole.CompleteAsync(parsed, plan, source, Json(parsed), cancellationToken);
        }
        catch (ArchiveException e) when (timeMs is null)
        {
            if (await archive.AdviseAsync(e, cancellationToken) is { } advised) throw advised;
            throw;
        }
    }
}
