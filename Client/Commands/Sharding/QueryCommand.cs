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
            Output.Out.WriteLine(Describe(group, shards));
        }
    }

    private string Describe(ConfigurationGroup group, IEnumerable<int> shards)
    {
        string name = GroupNames.Of(group.Gid);

        // Scripts parse this line, so a pipe gets each shard's number.
        if (!Output.IsTerminal) return $"{name} on {string.Join(", ", group.Nodes)}: shards {string.Join(' ', shards)}";
        string ranges = string.Join(", ", NumberRanges.Of(shards, "-").DefaultIfEmpty("none"));
        return WordWrap.After($"{name}  {string.Join(',', group.Nodes)}  shards ", ranges, Output.Ansi.Profile.Width);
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
