using System.CommandLine;
using System.Globalization;
using Quorleans.KeyValue;

namespace Quorleans.Client.Commands;

/// <summary><c>query [N]</c>: a numbered configuration.</summary>
internal sealed class QueryCommand : ClusterCommand
{
    private readonly Argument<long?> _number = new("N") { Description = "The configuration's number [default: the newest].", Arity = ArgumentArity.ZeroOrOne };

    public QueryCommand(ClientContext context)
        : base(context, "query", "Show a configuration of the shard controller: the group that is to own each shard.",
            "The exit status is 3 if the configuration was deleted.", "query", "query 3 --json") => Add(_number);

    /// <inheritdoc/>
    protected override Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken) => ShardingCommand.ExplainAsync(async () =>
    {
        ConfigurationAnswer answer = await cluster.Shards.QueryAsync(parsed.GetValue(_number) ?? ConfigurationQuery.Newest, cancellationToken);
        if (answer.Configuration is not { } configuration)
            throw new ClientException(string.Create(CultureInfo.InvariantCulture, $"this configuration was deleted; the oldest one is number {answer.First}")) { ExitCode = ExitCode.NotMet };
        if (Json(parsed)) WriteJson(configuration);
        else Write(configuration);
        return ExitCode.Ok;
    });

    private void Write(ShardConfiguration configuration)
    {
        Output.Out.WriteLine(string.Create(CultureInfo.InvariantCulture, $"configuration {configuration.Number}"));
        foreach (ConfigurationGroup group in configuration.Groups)
        {
            IEnumerable<int> shards = configuration.Shards.Index().Where(shard => shard.Item == group.Gid).Select(static shard => shard.Index);
            string label = $"{GroupNames.Of(group.Gid)}  {string.Join(',', group.Nodes)}  shards ";
            string ranges = string.Join(", ", NumberRanges.Of(shards, "-").DefaultIfEmpty("none"));
            Output.Out.WriteLine(WordWrap.After(label, ranges, Output.IsTerminal ? Output.Ansi.Profile.Width : int.MaxValue));
        }
    }

    private void WriteJson(ShardConfiguration configuration) => Output.WriteJson(line =>
    {
        line.WriteNumber("number", configuration.Number);
        line.WriteStartArray("shards");
        foreach (int gid in configuration.Shards) line.WriteNumberValue(gid);
        line.WriteEndArray();
        line.WriteStartObject("groups");
        foreach (ConfigurationGroup group in configuration.Groups)
        {
            line.WriteStartArray(string.Create(CultureInfo.InvariantCulture, $"{group.Gid}"));
            foreach (string node in group.Nodes) line.WriteStringValue(node);
            line.WriteEndArray();
        }

        line.WriteEndObject();
    });
}
