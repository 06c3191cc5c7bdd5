using System.Diagnostics;
using System.Text.Json;
using Npgsql;
using Quorleans.Benchmarks.Peers.Servers;
using Quorleans.Tests.Shared.Databases;

namespace Quorleans.Benchmarks.Sql;

/// <summary>The revenue by product in PostgreSQL, which has each order as plain <c>jsonb</c> and needs no load.</summary>
internal static class JsonbReport
{
    private const string Query = """
        select sum(revenue) from (
            select l->>'Product', sum((l->'Quantity')::int * (l->'Price')::numeric) as revenue
            from orders, jsonb_array_elements(state->'Lines') l group by 1 order by 2 desc) products
        """;

    public static async Task<IReadOnlyList<Mark>> MeasureAsync(
        DirectoryInfo folder, int orders, decimal revenue, CancellationToken cancellationToken)
    {
        if (OrleansPostgres.Folder is null) return [Mark.Beside("PostgreSQL", "not installed: apt-get install postgresql")];
        await using IPeerServers server =
            await PostgresServer.StartAsync(folder.FullName, ["--shared_buffers=256MB", "--work_mem=128MB"], cancellationToken);
        await using NpgsqlConnection connection = new(server.Endpoints + ";Command Timeout=0");
        await connection.OpenAsync(cancellationToken);
        await RunAsync("create unlogged table orders (state jsonb)");
        await using (TextWriter rows = await connection.BeginTextImportAsync("copy orders from stdin", cancellationToken))
        {
            for (int number = 0; number < orders; number++)
                await rows.WriteLineAsync(JsonSerializer.Serialize(Order.Of(number)).AsMemory(), cancellationToken);
        }

        await RunAsync("vacuum analyze orders");
        return [await AskAsync("first"), await AskAsync("next")];

        async Task<Mark> AskAsync(string which)
        {
            Stopwatch clock = Stopwatch.StartNew();
            if (!revenue.Equals(await RunAsync(Query))) throw new InvalidOperationException("PostgreSQL has another revenue.");
            return Mark.Beside($"PostgreSQL, {which} answer", Mark.Text(clock.Elapsed.TotalSeconds, "s"));
        }

        async Task<object?> RunAsync(string sql)
        {
            await using NpgsqlCommand command = new(sql, connection);
            return await command.ExecuteScalarAsync(cancellationToken);
        }
    }
}
