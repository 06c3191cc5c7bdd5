using System.Runtime.CompilerServices;
using System.Text;
using Quorleans.Providers.States;
using StackExchange.Redis;

namespace Quorleans.Client.States.Databases;

/// <summary>The states and reminders of Orleans' Redis providers.</summary>
internal sealed class RedisSource : DatabaseSource
{
    private const int BatchKeys = 1000, BatchBytes = 8 << 20, LeastTimeoutMilliseconds = 60_000;
    private readonly ConfigurationOptions _options;
    private readonly RedisLayout _layout;

    /// <summary>Prepares the import.</summary>
    /// <param name="connection">A connection string of StackExchange.Redis.</param>
    /// <param name="selection">The part to copy.</param>
    /// <param name="layout">Reads the keys.</param>
    /// <exception cref="ClientException">The connection string is not valid.</exception>
    public RedisSource(string connection, DatabaseSelection selection, RedisLayout layout) : base(selection)
    {
        // The parser's own message may quote a password, and so may the address that it makes of a URL.
        string[] parts = connection.Split(',');
        _options = (Array.Exists(parts, IsNoAddress) ? null : TryParse(connection)) is { EndPoints.Count: > 0 } options
            ? options
            : throw ClientException.Usage("--redis needs the provider's connection string, such as \"host:6379,password=…,ssl=true\"");
        (_options.AbortOnConnectFail, _options.BacklogPolicy) = (true, BacklogPolicy.FailFast);
        _options.AsyncTimeout = Math.Max(_options.AsyncTimeout, LeastTimeoutMilliseconds);
        _layout = layout;
        Name = $"Redis at {GrainText.Escape(EndPointCollection.ToString(_options.EndPoints[0]))}";

        static bool IsNoAddress(string part) => !part.Contains('=') && part.Trim().AsSpan().ContainsAny("@; ");
    }

    /// <inheritdoc/>
    public override string Name { get; }

    /// <inheritdoc/>
    public override string? Remark => _layout.Remark;

    /// <inheritdoc/>
    protected override string? Password => _options.Password;

    /// <inheritdoc/>
    protected override async Task<IDatabaseReader> OpenAsync(CancellationToken cancellationToken) =>
        new Reader(await ConnectionMultiplexer.ConnectAsync(_options).WaitAsync(cancellationToken), _layout, Selection.Target);

    private static ConfigurationOptions? TryParse(string connection)
    {
        try
        {
            return ConfigurationOptions.Parse(connection);
        }
        catch (Exception e) when (e is ArgumentException or FormatException or OverflowException)
        {
            return null;
        }
    }

    private sealed class Reader(ConnectionMultiplexer connection, RedisLayout layout, StateScope target) : IDatabaseReader
    {
        private readonly IDatabase _database = connection.GetDatabase();
        private readonly (IServer Server, long Sockets)[] _primaries =
            [.. connection.GetServers().Where(static server => !server.IsReplica).Select(static server => (server, SocketsOf(server)))];

        public async IAsyncEnumerable<GrainItem> ReadStatesAsync(
            string service, [EnumeratorCancellation] CancellationToken cancellationToken)
        {
            string prefix = service + RedisLayout.States;
            string pattern = string.Concat(prefix.Select(static one => @"\*?[]".Contains(one) ? $"\\{one}" : $"{one}")) + "*";
            int prefixBytes = Encoding.UTF8.GetByteCount(prefix);
            await foreach (RedisKey[] keys in ScanAsync(pattern, cancellationToken).Chunk(BatchKeys))
            {
                // The lengths come first, so that a batch of large states is not read at once.
                long[] lengths = await Task.WhenAll(keys.Select(LengthAsync)).WaitAsync(cancellationToken);
                for (int from = 0, to = 0; from < keys.Length; from = to)
                {
                    for (long bytes = 0; to < keys.Length && bytes < BatchBytes; to++) bytes += lengths[to];
                    HashEntry[][] hashes =
                        await Task.WhenAll(keys[from..to].Select(key => _database.HashGetAllAsync(key))).WaitAsync(cancellationToken);
                    foreach ((RedisKey key, HashEntry[] hash) in keys[from..to].Zip(hashes))
                    {
                        // The key has expired or was deleted since the scan.
                        if (hash.Length == 0) continue;
                        byte[]? content = ContentOf(key, hash);
                        foreach ((GrainId grain, string name) in layout.StatesOf(((byte[])key!).AsSpan(prefixBytes)))
                            yield return new StateItem(target, grain, name, content);
                    }
                }
            }

            layout.RequireClear();
        }

        public IAsyncEnumerable<GrainItem> ReadRemindersAsync(string service, CancellationToken cancellationToken)
        {
            return Interruptible(_database.SortedSetScanAsync(service + RedisLayout.Reminders, default, BatchKeys), cancellationToken)
                .Select(member => ItemOf((byte[])member.Element!));

            GrainItem ItemOf(byte[] member) => new ReminderItem(target, RedisLayout.ReminderOf(member) ?? throw ClientException.Usage(
                $"{GrainText.Quote(service + RedisLayout.Reminders)} in Redis has {TextEscaper.Quote(member, 200)}, which is no reminder"));
        }

        public IAsyncEnumerable<string> ListServicesAsync(CancellationToken cancellationToken) =>
            ScanAsync("*/[sr][te][am]*", cancellationToken).Select(static key => RedisLayout.ServiceOf(key.ToString())).OfType<string>();

        // The driver connects again by itself. The cursor of a scan means nothing to a restarted server, which would leave out keys.
        public void RequireComplete()
        {
            if (_primaries.Any(static one => !one.Server.IsConnected || SocketsOf(one.Server) != one.Sockets))
                throw new IOException("the connection was lost, so keys may be missing");
        }

        public ValueTask DisposeAsync() => connection.DisposeAsync();

        private static long SocketsOf(IServer server) => server.GetCounters().Interactive.SocketCount;

        private static ClientException NoState(RedisKey key) => ClientException.Usage(
            $"the Redis key {TextEscaper.Quote((byte[])key!, 200)} is no hash with the fields etag and data, so Orleans has "
                + "not written it");

        private static byte[]? ContentOf(RedisKey key, HashEntry[] hash)
        {
            if (hash.Length != 2 || !hash.Any(static one => one.Name == "etag") || !hash.Any(static one => one.Name == "data"))
                throw NoState(key);
            return (byte[]?)hash.First(static one => one.Name == "data").Value is { Length: > 0 } content ? content : null;
        }

        private static async IAsyncEnumerable<T> Interruptible<T>(
            IAsyncEnumerable<T> scan, [EnumeratorCancellation] CancellationToken cancellationToken)
        {
            await foreach (T item in scan.WithCancellation(cancellationToken))
            {
                cancellationToken.ThrowIfCancellationRequested();
                yield return item;
            }
        }

        private async Task<long> LengthAsync(RedisKey key)
        {
            try
            {
                return await _database.HashStringLengthAsync(key, "data");
            }
            catch (RedisServerException e) when (e.Message.StartsWith("WRONGTYPE", StringComparison.Ordinal))
            {
                throw NoState(key);
            }
        }

        // Each primary of a Redis cluster has its own keys.
        private IAsyncEnumerable<RedisKey> ScanAsync(string pattern, CancellationToken cancellationToken) => _primaries.Length == 0
            ? throw new IOException("it is a replica, which may be behind; name its primary")
            : _primaries.ToAsyncEnumerable()
                .SelectMany(one => Interruptible(one.Server.KeysAsync(_database.Database, pattern, BatchKeys), cancellationToken));
    }
}
