using System.CommandLine;
using System.Globalization;
using Quorleans.Archive;
using Quorleans.Client.States;
using Quorleans.Hosting;
using Quorleans.Providers.States;

namespace Quorleans.Client.Commands;

/// <summary><c>grains history TYPE/KEY</c>: the writes of a grain's states, from the archive.</summary>
internal sealed class GrainsHistoryCommand : ClientCommand
{
    private const int MostDifferences = 200, MostColumns = 240;
    private readonly GrainOptions _grains = new();
    private readonly ArchiveSource _source;

    private readonly Argument<string[]> _grain = new("GRAIN") { Description = "TYPE/KEY, or TYPE KEY.", Arity = new ArgumentArity(1, 2) };
    private readonly Option<string?> _state = new("--state") { Description = "Only the state with this name.", HelpName = "NAME" };
    private readonly Option<string?> _since = new("--since") { Description = "The earliest time. Default: \"1d ago\".", HelpName = "TIME" };
    private readonly Option<int> _limit = new("--limit")
        { Description = "List the last N writes.", HelpName = "N", DefaultValueFactory = static _ => 50 };

    private readonly Option<long[]> _diff = new("--diff")
    {
        Description = "Show the difference between two versions, or between one and the version before it.", HelpName = "VERSION",
        Arity = new ArgumentArity(1, 2), AllowMultipleArgumentsPerToken = true,
    };

    public GrainsHistoryCommand(ClientContext context)
        : base(context, "history", "List the changes of a grain's states, or show the difference between two.",
            "It needs an archive; with --archive it needs no cluster. Each time is that of the first restore point with the write, so "
            + "`archive restore --at` takes it. That point has the last write of its second. The exit status is 3 if there is no write.",
            "grains history cart/ann", "grains history cart/ann --diff 17 21", "grains history cart/ann --since \"7d ago\" --limit 500")
    {
        Add(_grain);
        foreach (Option option in (Option[])[_state, _since, _limit, _diff, _grains.Service, _grains.Prefix, _grains.KeyType]) Add(option);
        _source = new ArchiveSource(this);
    }

    /// <inheritdoc/>
    protected override Task<int> ExecuteAsync(ParseResult parsed, CancellationToken cancellationToken) =>
        GrainStoreCommand.ExplainAsync(async () =>
    {
        string[] words = parsed.GetRequiredValue(_grain);
        GrainName typed = _grains.NameOf(parsed, words[0], words.ElementAtOrDefault(1));
        long sinceMs = TypedTime.Parse(parsed.GetValue(_since) ?? "1d ago", Context.Time).ToUnixTimeMilliseconds();
        if (parsed.GetValue(_limit) < 1) throw ClientException.Usage("--limit must be 1 or more");
        using OpenArchive archive = await _source.OpenAsync(Context, parsed, null, cancellationToken);
        ArchiveReader reader = await archive.ReadAsync(cancellationToken);
        RestorePoint newest = await reader.FindAsync(null, cancellationToken);
        StateScope[] scopes = await _grains.FindArchivedScopesAsync(parsed, null, newest, cancellationToken);
        GrainNames names = await GrainNames.None.WithAsync(GrainSnapshot.ReaderOf(newest), scopes, cancellationToken);
        GrainId grain = await GrainKeys.PickAsync(typed, names, one => Read(one).AnyAsync(cancellationToken), writes: false, Output.Error);

        string? name = parsed.GetValue(_state);
        IAsyncEnumerable<StateVersion> versions = Read(grain).Where(version => name is null || version.Name == name);
        bool isFound = parsed.GetValue(_diff) is [_, ..] wanted
            ? await CompareAsync(parsed, versions, wanted, version => names.ShapeOf(version.Scope, grain.Type, version.Name))
            : await ListAsync(parsed, versions, sinceMs);
        return isFound
            ? ExitCode.Ok
            : throw GrainOptions.NotFound($"the archive has no state of {names.Of(grain)} since {TimeRange.Format(sinceMs)}");

        IAsyncEnumerable<StateVersion> Read(GrainId one) =>
            scopes.ToAsyncEnumerable().SelectMany(scope => new StateHistory(reader, scope, one).ReadAsync(sinceMs, cancellationToken));
    });

    private async Task<bool> ListAsync(ParseResult parsed, IAsyncEnumerable<StateVersion> versions, long sinceMs)
    {
        // The list begins with each state's last write before the start time.
        Dictionary<string, (StateVersion Version, int? Bytes)> earlier = [];
        Queue<(StateVersion Version, int? Bytes)> later = new();
        long omitted = 0;
        await foreach (StateVersion version in versions)
        {
            (StateVersion, int?) line = (version with { Content = null }, version.Content?.Length);
            if (version.TimeMs < sinceMs) earlier[version.Name] = line;
            else later.Enqueue(line);
            if (later.Count > parsed.GetValue(_limit) && later.TryDequeue(out _)) omitted++;
        }

        if (omitted > 0) Output.Error.WriteLine($"{GrainText.Count(omitted, "earlier write")} left out; --limit shows more");
        using ColumnLines table = new(Output, "VERSION", "TIME", "STATE", "BYTES");
        foreach ((StateVersion version, int? bytes) in (omitted > 0 ? [] : earlier.Values.ToArray()).Concat(later))
        {
            if (!Json(parsed))
            {
                table.Add(
                    version.Version.ToString(CultureInfo.InvariantCulture), TimeRange.FormatExactly(version.TimeMs),
                    GrainText.Escape(version.Name),
                    (bytes?.ToString(CultureInfo.InvariantCulture) ?? "cleared") + (version.IsEarlier ? ", written earlier" : ""));
                continue;
            }

            Output.WriteJson(line =>
            {
                line.WriteNumber("version", version.Version);
                line.WriteString("time", TimeRange.FormatExactly(version.TimeMs));
                line.WriteString("state", version.Name);
                if (bytes is { } length) line.WriteNumber("bytes", length);
                else line.WriteNull("bytes");
                line.WriteBoolean("writtenEarlier", version.IsEarlier);
            });
        }

        return earlier.Count + later.Count > 0;
    }

    private async Task<bool> CompareAsync(
        ParseResult parsed, IAsyncEnumerable<StateVersion> versions, long[] wanted, Func<StateVersion, ValueShape> shapeOf)
    {
        if (await StateHistory.FindPairAsync(versions, wanted is [var first, _] ? first : null, wanted[^1]) is not var (before, after))
        {
            return !await versions.AnyAsync() ? false : throw GrainOptions.NotFound(
                $"the history has no version {string.Join(" or none ", wanted)}; an earlier one needs --since");
        }

        (int count, ValueShape shape) = (0, Json(parsed) ? default : shapeOf(after));
        foreach (StateDifference difference in StateDifference.Find(before?.Content, after.Content, shape))
        {
            if (Json(parsed))
            {
                Output.WriteJson(line =>
                {
                    line.WriteString("path", difference.Path);
                    line.WriteString("before", difference.Before);
                    line.WriteString("after", difference.After);
                });
            }
            else if (++count <= MostDifferences)
            {
                foreach (string line in DifferenceLines.Of(difference, MostColumns)) Output.Out.WriteLine(line);
            }
        }

        if (count > MostDifferences)
            Output.Error.WriteLine($"{GrainText.Count(count - MostDifferences, "difference")} left out; --json shows all");
        if (count == 0 && !Json(parsed)) Output.Error.WriteLine("The states are equal.");
        return true;
    }
}
