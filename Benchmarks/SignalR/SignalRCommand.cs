using System.CommandLine;
using System.CommandLine.Parsing;
using Quorleans.Tests.Shared.Processes.Hubs;
using static Quorleans.Benchmarks.Application.ApplicationCommand;

namespace Quorleans.Benchmarks.SignalR;

/// <summary><c>signalr</c>: compares the backplane with Microsoft's Redis backplane.</summary>
internal sealed class SignalRCommand : Command
{
    private readonly Option<int[]> _processes = new("--processes")
    {
        Description = "The sizes of the clusters, each 2 or more.", HelpName = "N", AllowMultipleArgumentsPerToken = true,
        DefaultValueFactory = static _ => [3, 6],
    };

    private readonly Option<int> _connections =
        Number("--connections", "The connections of each backplane: a multiple of 20.", 2000, least: 20, most: 20_000);

    private readonly Option<int> _rounds = Number("--rounds", "The rounds that count.", 7, 1);
    private readonly Option<int> _warmUps = Number("--warm-ups", "The rounds before them.", 5, 0);

    public SignalRCommand()
        : base("signalr", "Measure SignalR's backplane beside that of Redis. It needs redis-server. Status 1 when a mark is missed.")
    {
        Add(_processes);
        Add(_connections);
        Add(_rounds);
        Add(_warmUps);
        _processes.Validators.Add(static result =>
        {
            if (NumbersOf(result).Any(static count => count < 2)) result.AddError("--processes must be 2 or more.");
        });
        _connections.Validators.Add(static result =>
        {
            if (NumbersOf(result).Any(static count => count % Audience.GroupSize != 0))
                result.AddError("--connections must be a multiple of 20.");
        });
        SetAction(RunAsync);
    }

    // The parser itself reports a token that is no number.
    private static IEnumerable<int> NumbersOf(OptionResult result) =>
        result.Tokens.Select(static token => int.TryParse(token.Value, out int number) ? number : (int?)null).OfType<int>();

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        Report.Begin("the silos, Redis and all connections share them");
        List<Mark> marks = [];
        foreach (int processes in parsed.GetRequiredValue(_processes))
        {
            DirectoryInfo folder = Directory.CreateTempSubdirectory("quorleans-signalr-");
            try
            {
                await using HubProcesses cluster = new(folder.FullName, processes, nodes: processes);
                await cluster.StartRedisAsync();
                await cluster.StartAsync([.. Enumerable.Range(0, processes)]);
                SignalRRun run = new(cluster, processes, parsed.GetRequiredValue(_connections), cancellationToken);
                marks.AddRange(await run.MeasureAsync(parsed.GetRequiredValue(_rounds), parsed.GetRequiredValue(_warmUps)));
            }
            finally
            {
                folder.Delete(recursive: true);
            }
        }

        return Report.End(marks);
    }
}
