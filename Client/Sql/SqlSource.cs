using System.CommandLine;
using Quorleans.Archive;
using Quorleans.Clerk;
using Quorleans.Client.Commands;
using Quorleans.Client.States;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.States;

namespace Quorleans.Client.Sql;

/// <summary>The options that choose the moment of a query: a snapshot of the cluster, or a restore point.</summary>
internal sealed class SqlSource
{
    private readonly Option<string?> _at = new("--at")
    {
        Description = $"Read the archive as of this time: {TypedTime.Forms}; or latest.", HelpName = "TIME",
    };

    private readonly GrainOptions _grains = new();
    private readonly ArchiveSource _archive;

    /// <summary>Adds the options to a command.</summary>
    public SqlSource(Command command)
    {
        foreach (Option option in (Option[])[_grains.Service, _grains.Prefix, _at]) command.Add(option);
        _archive = new ArchiveSource(command);
    }

    /// <summary>Prints the moment, and runs a function on its keys and the selected scopes.</summary>
    public async Task UseAsync(
        ClientContext context, ParseResult parsed, Func<RangeReader, StateScope[], Task> use, CancellationToken cancellationToken)
    {
        (ScopeFilter filter, string? at) = (_grains.FilterOf(parsed), parsed.GetValue(_at));
        if (at is null && !_archive.IsNamed(parsed))
        {
            await using ICluster cluster = await context.Connector.ConnectAsync(context.Options.ConnectOptions(parsed), cancellationToken);
            await GrainSnapshot.UseAsync(cluster, async read =>
            {
                context.Output.Error.WriteLine($"Snapshot: {TimeRange.FormatExactly(context.Time.GetUtcNow().ToUnixTimeMilliseconds())}");
                await use(read, await read.ScopesAsync([.. StateScope.StatesRoot], filter, cancellationToken)
                    .Union(read.ScopesAsync([.. ShapeCatalog.Root], filter, cancellationToken)).ToArrayAsync(cancellationToken));
            }, cancellationToken);
            return;
        }

        long? timeMs = at is null or "latest" or "now" ? null : TypedTime.Parse(at, context.Time).ToUnixTimeMilliseconds();
        using OpenArchive archive = await _archive.OpenAsync(context, parsed, cluster: null, cancellationToken);
        RestorePoint point =
            await ArchiveRestoreCommand.FindAsync(context.Output, await archive.ReadAsync(cancellationToken), timeMs, cancellationToken);
        await use(
            (range, _, stop) => point.ReadAsync(range, stop).Select(static item => new ScanItem(item.Key, item.Value, item.Revision)),
            await _grains.FindArchivedScopesAsync(parsed, store: null, point, cancellationToken));
    }
}
