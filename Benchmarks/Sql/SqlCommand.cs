using System.CommandLine;
using Quorleans.Benchmarks.Application;
using Quorleans.Benchmarks.Peers;
using Quorleans.Benchmarks.Providers;
using Quorleans.Clerk;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.Benchmarks.Sql;

/// <summary><c>sql</c>: a report on all orders, beside PostgreSQL's <c>jsonb</c>.</summary>
internal sealed class SqlCommand : Command
{
    private readonly Option<int> _orders = ApplicationCommand.Number("--thousands", "The number of orders, in thousands.", 1_000, 1);
    private readonly Option<bool> _tenfold = new("--tenfold") { Description = "Measure again with ten times as many orders." };
    private readonly Option<DirectoryInfo> _folder = DataFolder.NewOption();

    public SqlCommand() : base("sql", "Measure `quorleans sql` beside PostgreSQL, and `grains export`. Status 1 when a mark is missed.")
    {
        foreach (Option option in (Option[])[_orders, _tenfold, _folder]) Add(option);
        SetAction(RunAsync);
    }

    private async Task<int> RunAsync(ParseResult parsed)
    {
        Report.Begin("one node with its application, and the CLI share them");
        using Interruption interruption = new();
        DirectoryInfo folder = DataFolder.Create(parsed.GetValue(_folder));
        try
        {
            await using EmbeddedCluster cluster = new(new EmbeddedClusterOptions
            {
                DataDirectory = Path.Combine(folder.FullName, "node"), Nodes = 1, SiloPort = 0, GatewayPort = 0,
                MemoryBudgetBytes = 256 << 20,
                ConfigureSilo = static (_, silo) => silo.AddQuorleansGrainStorage(Storages.Quorleans).Services
                    .AddQuorleansClerk(static clerk => clerk.OperationTimeout = TimeSpan.FromMinutes(1)),
            });
            await cluster.StartAsync(interruption.Token);
            RevenueReport report = new(cluster, folder, interruption.Token);
            (int orders, List<Mark> marks) = (1_000 * parsed.GetValue(_orders), []);
            foreach (int count in parsed.GetValue(_tenfold) ? [orders, checked(10 * orders)] : (int[])[orders])
            {
                decimal revenue = Enumerable.Range(0, count).Sum(static number => Order.Of(number).Total);
                Mark[] some =
                [
                    .. await report.MeasureAsync(count, revenue),
                    .. await JsonbReport.MeasureAsync(folder.CreateSubdirectory($"postgres-{count}"), count, revenue, interruption.Token),
                ];
                marks.AddRange(some.Select(mark => mark with { What = $"{count} orders: {mark.What}" }));
            }

            return Report.End(marks);
        }
        catch (Exception) when (interruption.IsRequested)
        {
            return Interruption.ExitCode;
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
