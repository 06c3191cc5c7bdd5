using System.CommandLine;
using System.Globalization;
using Quorleans.Clerk;
using Quorleans.KeyValue;

namespace Quorleans.Client.Commands;

/// <summary>A command of the shard controller that moves shards, and shows the progress.</summary>
internal abstract class ShardingCommand : ClusterCommand
{
    /// <summary>How to find out whether a command was executed.</summary>
    internal const string ShardsHint = "shards shows the configuration";

    private const string Common = "The shards move one after the other, and each is served while it moves. If the command is interrupted, they continue to move; see shards.";
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(200);
    private readonly Option<bool> _noWait = new("--no-wait") { Description = "Do not wait until the shards have moved." };

    protected ShardingCommand(ClientContext context, string name, string description, string details, params string[] examples)
        : base(context, name, description, $"{details} {Common}".Trim(), examples) => Add(_noWait);

    /// <inheritdoc/>
    protected override string? OutcomeHint => ShardsHint;

    /// <summary>Reads a group's number: 2 or g2.</summary>
    internal static int Gid(string text) =>
        GroupNames.TryParse(text.StartsWith('g') ? text : $"g{text}", out int gid)
            ? gid
            : throw ClientException.Usage($"'{text}' is not a group; groups have numbers from 1, such as 2 or g2");

    /// <summary>Turns a refusal into one line.</summary>
    internal static async Task<T> ExplainAsync<T>(Func<Task<T>> action)
    {
        try
        {
            return await action();
        }
        catch (ShardControllerException e)
        {
            throw new ClientException(e.Message, e);
        }
    }

    /// <inheritdoc/>
    protected sealed override Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken) => ExplainAsync(async () =>
    {
        ControllerResult result = await CommandAsync(parsed, cluster, cancellationToken);
        if (!parsed.GetValue(_noWait)) await WaitAsync(cluster.Shards, Json(parsed), cancellationToken);
        if (Json(parsed)) Output.WriteJson(line => line.WriteNumber("configuration", result.Number));
        else Output.Out.WriteLine(string.Create(CultureInfo.InvariantCulture, $"ok, configuration {result.Number}"));
        return ExitCode.Ok;
    });

    /// <summary>Sends the command.</summary>
    protected abstract Task<ControllerResult> CommandAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken);

    private async Task WaitAsync(IShardController controller, bool json, CancellationToken cancellationToken)
    {
        int first = -1;
        using ProgressLine progress = new(Output, Context.Time, "have moved", "shards");
        while (true)
        {
            ShardMap map = await controller.GetMapAsync(cancellationToken);
            int left = map.Shards.Count(static shard => shard.IsMoving || (shard.Target != 0 && shard.Target != shard.Owner));
            if (first < 0) first = left;
            if (first > 0 && !json) progress.ReportPart(first - left, first);
            if (left == 0) return;
            await Task.Delay(Look, Context.Time, cancellationToken);
        }
    }
}
