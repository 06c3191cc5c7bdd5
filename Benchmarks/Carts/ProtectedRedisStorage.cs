using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Orleans.Connections.Security;
using Orleans.Storage;
using StackExchange.Redis;

namespace Quorleans.Benchmarks.Carts;

/// <summary>Orleans' provider for Redis with our protection: mutual TLS, and a write returns when a replica has synced it.</summary>
/// <param name="states">Orleans' provider.</param>
/// <param name="waiting">A further connection, because <c>WAITAOF</c> holds up all other commands of its own.</param>
internal sealed class ProtectedRedisStorage(IGrainStorage states, IDatabase waiting) : IGrainStorage
{
    private const string InnerName = "redis";
    private readonly Lock _lock = new();
    private Task _lastWait = Task.CompletedTask;
    private bool _hasLastWaitBegun = true;

    /// <summary>Adds the storage, and TLS between the silos. All processes show the same certificate, and accept no other.</summary>
    public static void AddTo(ISiloBuilder silo, string primary, string certificates)
    {
        X509Certificate2 own = X509Certificate2.CreateFromPemFile($"{certificates}/member.crt", $"{certificates}/member.key");
        silo.UseTls(own, tls =>
        {
            tls.ClientCertificateMode = RemoteCertificateMode.RequireCertificate;
            tls.RemoteCertificateValidation = (other, _, _) => own.Equals(other);
            tls.OnAuthenticateAsClient = static (_, client) => client.TargetHost = "member";
        });

        ConfigurationOptions redis = ConfigurationOptions.Parse($"{primary},ssl=true");
        redis.SslClientAuthenticationOptions = _ => new SslClientAuthenticationOptions
        {
            TargetHost = "member",
            ClientCertificates = [own],
            RemoteCertificateValidationCallback = (_, other, _, _) => own.Equals(other),
        };
        silo.AddRedisGrainStorage(InnerName, options => options.ConfigurationOptions = redis);
        silo.Services.AddSingleton<IGrainStorage>(services => new ProtectedRedisStorage(
            services.GetRequiredKeyedService<IGrainStorage>(InnerName), ConnectionMultiplexer.Connect(redis).GetDatabase()));
        silo.Services.AddKeyedSingleton("Default", static (services, _) => services.GetRequiredService<IGrainStorage>());
    }

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        states.ReadStateAsync(stateName, grainId, grainState);

    public async Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        await states.WriteStateAsync(stateName, grainId, grainState).ConfigureAwait(false);
        await AwaitReplicaAsync().ConfigureAwait(false);
    }

    public async Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        await states.ClearStateAsync(stateName, grainId, grainState).ConfigureAwait(false);
        await AwaitReplicaAsync().ConfigureAwait(false);
    }

    // All writes that end during one wait share the next, as our own writes share a sync.
    private Task AwaitReplicaAsync()
    {
        lock (_lock)
        {
            if (!_hasLastWaitBegun) return _lastWait;
            _hasLastWaitBegun = false;
            _lastWait = WaitAfterAsync(_lastWait);
            return _lastWait;
        }
    }

    private async Task WaitAfterAsync(Task previous)
    {
        await previous.ConfigureAwait(false);
        lock (_lock) _hasLastWaitBegun = true;

        // WAITAOF covers the log up to the last write of its own connection.
        waiting.StringIncrement("waits", flags: CommandFlags.FireAndForget);
        RedisResult copies = await waiting.ExecuteAsync("WAITAOF", 1, 1, 0).ConfigureAwait(false);
        if ((int)copies[1] < 1) throw new InvalidOperationException("No replica of Redis has synced the write.");
    }
}
