using Quorleans.Tests.Shared.Databases;

namespace Quorleans.Benchmarks.Peers.Servers;

/// <summary>The table and the queries of Orleans' ADO.NET streams. They keep no dead letters, so they do less than Orleans' own.</summary>
internal static class PostgresStreams
{
    private const string Queue = "(ServiceId, ProviderId, QueueId) = (@ServiceId, @ProviderId, @QueueId)";
    private const string Receipt = "RETURNING ServiceId, ProviderId, QueueId, MessageId";

    private const string Table = """
        CREATE TABLE Events (ServiceId text, ProviderId text, QueueId text, Payload bytea, ExpiresOn timestamptz, MessageId bigserial,
            Dequeued int DEFAULT 0, VisibleOn timestamptz DEFAULT now(), CreatedOn timestamptz DEFAULT now(),
            PRIMARY KEY (ServiceId, ProviderId, QueueId, MessageId))
        """;

    private static readonly Dictionary<string, string> Queries = new()
    {
        ["QueueStreamMessageKey"] =
            $"INSERT INTO Events VALUES (@ServiceId, @ProviderId, @QueueId, @Payload, now() + @ExpiryTimeout * interval '1 s') {Receipt}",
        ["GetStreamMessagesKey"] = $"""
            UPDATE Events SET Dequeued = Dequeued + 1, VisibleOn = now() + @VisibilityTimeout * interval '1 s'
            WHERE {Queue} AND MessageId = ANY (ARRAY (
                SELECT MessageId FROM Events WHERE {Queue} AND VisibleOn <= now() ORDER BY MessageId LIMIT @MaxCount))
            RETURNING *, now() AS ModifiedOn
            """,
        ["ConfirmStreamMessagesKey"] = $"""
            DELETE FROM Events WHERE {Queue} AND MessageId = ANY (ARRAY (
                SELECT split_part(item, ':', 1)::bigint FROM unnest(string_to_array(@Items, '|')) AS item)) {Receipt}
            """,
        ["FailStreamMessageKey"] = $"UPDATE Events SET VisibleOn = now() WHERE {Queue} AND MessageId = @MessageId",
        ["EvictStreamMessagesKey"] = "SELECT",
        ["EvictStreamDeadLettersKey"] = "SELECT",
    };

    /// <summary>Adds them to a server that has the tables of Orleans' other providers.</summary>
    public static async Task CreateAsync(string connection)
    {
        await OrleansPostgres.ExecuteAsync(connection, Table);
        foreach ((string key, string text) in Queries)
            await OrleansPostgres.ExecuteAsync(connection, "INSERT INTO OrleansQuery VALUES ($1, $2)", key, text);
    }
}
