using dotnet_etcd;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Quorleans.Benchmarks.Peers.Servers;

namespace Quorleans.Benchmarks.Peers.Clients;

/// <summary>etcd by dotnet-etcd. Reads are linearizable, which is etcd's default. All calls go to the leader, like those of the Clerk. Other members would pass them on.</summary>
/// <param name="leader">The leader's endpoint.</param>
/// <param name="tls">The certificates; null without TLS.</param>
internal sealed class EtcdPeerClient(string leader, EtcdCertificates? tls) : ICoordinationClient
{
    private const int LeaseSeconds = 600;
    private readonly EtcdClient _client = new(leader, configureChannelOptions: options => Configure(options, tls));
    private readonly Lazy<EtcdStreams> _streams = new(() => new EtcdStreams(leader));

    /// <summary>Finds the leader and connects to it.</summary>
    /// <param name="endpoints">All members, with commas between them.</param>
    public static async Task<IPeerClient> ConnectAsync(string endpoints)
    {
        string[] parts = endpoints.Split('|');
        EtcdCertificates? tls = parts.Length > 1 ? new(parts[1]) : null;
        foreach (string endpoint in parts[0].Split(','))
        {
            using GrpcChannel channel = GrpcChannel.ForAddress(endpoint, Configure(new GrpcChannelOptions(), tls));
            StatusResponse status = await new Maintenance.MaintenanceClient(channel).StatusAsync(new StatusRequest());
            if (status.Leader == status.Header.MemberId) return new EtcdPeerClient(endpoint, tls);
        }

        throw new InvalidOperationException("No member of etcd leads.");
    }

    /// <inheritdoc/>
    public Task PutAsync(string key, byte[] value) => _client.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = UnsafeByteOperations.UnsafeWrap(value) });

    /// <inheritdoc/>
    public async Task<int> GetAsync(string key)
    {
        RangeResponse answer = await _client.GetAsync(new RangeRequest { Key = ByteString.CopyFromUtf8(key) });
        return answer.Kvs.Count == 0 ? 0 : answer.Kvs[0].Value.Length;
    }

    /// <inheritdoc/>
    public Task PutBothAsync(string key, byte[] value)
    {
        TxnRequest transaction = new();
        foreach (string one in (string[])[key, $"{key}/other"])
            transaction.Success.Add(new RequestOp { RequestPut = new PutRequest { Key = ByteString.CopyFromUtf8(one), Value = UnsafeByteOperations.UnsafeWrap(value) } });
        return _client.TransactionAsync(transaction);
    }

    /// <inheritdoc/>
    public Task WatchAsync(string prefix, int count, Action<ReadOnlySpan<byte>> onChange) => _streams.Value.WatchAsync(prefix, count, onChange);

    /// <inheritdoc/>
    public async Task<Func<Task>> GrantAsync(string key, byte[] value)
    {
        long lease = (await _client.LeaseGrantAsync(new LeaseGrantRequest { TTL = LeaseSeconds })).ID;
        await _client.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = UnsafeByteOperations.UnsafeWrap(value), Lease = lease });
        return () => _streams.Value.RenewAsync(lease);
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        if (_streams.IsValueCreated) _streams.Value.Dispose();
        _client.Dispose();
        return ValueTask.CompletedTask;
    }

    private static GrpcChannelOptions Configure(GrpcChannelOptions options, EtcdCertificates? tls)
    {
        options.Credentials = tls is null ? ChannelCredentials.Insecure : ChannelCredentials.SecureSsl;
        if (tls is not null) options.HttpHandler = tls.CreateHandler();
        return options;
    }
}
