using System.Text.Json;
using Npgsql;

namespace Quorleans.Benchmarks.Carts;

/// <summary>Orders in a table of their own: the indexed columns, and the state as JSON. The query is prepared automatically.</summary>
internal sealed class PostgresLists(string connectionString) : OrderLists, IDisposable
{
    private const string Query = "select state from orders where tenant = $1 and status = $2 order by created desc, id limit 20";
    private readonly NpgsqlDataSource _database = NpgsqlDataSource.Create(connectionString + ";Command Timeout=0");

    public void Dispose() => _database.Dispose();

    protected override async Task StoreAsync(int orders, int callers)
    {
        await ExecuteAsync("create table orders (id uuid primary key, tenant text, status int, created timestamptz, state bytea)");
        await using (NpgsqlConnection connection = await _database.OpenConnectionAsync())
        {
            await using NpgsqlBinaryImporter rows = await connection.BeginBinaryImportAsync("copy orders from stdin (format binary)");
            foreach (ListedOrder order in Enumerable.Range(0, orders).Select(ListedOrder.Of))
            {
                byte[] state = JsonSerializer.SerializeToUtf8Bytes(order);
                await rows.WriteRowAsync(CancellationToken.None, Guid.NewGuid(), order.Tenant, order.Status, order.Created, state);
            }

            await rows.CompleteAsync();
        }

        await ExecuteAsync("create index on orders (tenant, status, created desc, id)");
        await ExecuteAsync("vacuum analyze orders");
        await ExecuteAsync("checkpoint");
    }

    protected override async Task<IEnumerable<ListedOrder>> ReadPageAsync(string tenant)
    {
        await using NpgsqlCommand command = _database.CreateCommand(Query);
        command.Parameters.AddWithValue(tenant);
        command.Parameters.AddWithValue(ListedOrder.Open);
        await using NpgsqlDataReader rows = await command.ExecuteReaderAsync();
        List<ListedOrder> page = [];
        while (await rows.ReadAsync()) page.Add(JsonSerializer.Deserialize<ListedOrder>(rows.GetFieldValue<byte[]>(0))!);
        return page;
    }

    private async Task ExecuteAsync(string sql)
    {
        await using NpgsqlCommand command = _database.CreateCommand(sql);
        await command.ExecuteNonQueryAsync();
    }
}
