using Quorleans.Benchmarks.Peers.Clients;
using Quorleans.Benchmarks.Peers.Servers;

namespace Quorleans.Benchmarks.Peers;

/// <summary>A store that is measured.</summary>
/// <param name="Name">Its name in the table and for <c>--only</c>.</param>
/// <param name="Program">The program that must be installed; null: none.</param>
/// <param name="Package">The Debian package that has it.</param>
/// <param name="ConnectAsync">Connects a client.</param>
/// <param name="StartAsync">Starts its processes in an empty folder, ours with a silo's program, and waits until they serve.</param>
internal sealed record StoreKind(
    string Name, string? Program, string? Package, Func<string, Task<IPeerClient>> ConnectAsync,
    Func<string, string, CancellationToken, Task<IPeerServers>> StartAsync)
{
    /// <summary>The name of ours.</summary>
    public const string Quorleans = "quorleans";

    /// <summary>The name of etcd.</summary>
    public const string Etcd = "etcd";

    /// <summary>The names of ours with a secret, ours with <c>RaftTransport = Direct</c>, and etcd with mutual TLS.</summary>
    public const string QuorleansTls = "quorleans-tls", QuorleansDirect = "quorleans-direct", EtcdTls = "etcd-tls";

    /// <summary>The name of Redis.</summary>
    public const string Redis = "redis";

    /// <summary>All stores, in the order of their turns.</summary>
    public static IReadOnlyList<StoreKind> All { get; } =
    [
        new(Quorleans, null, null, QuorleansClient.ConnectAsync, QuorleansServers.StartAsync),
        new(QuorleansTls, null, null, QuorleansClient.ConnectAsync, QuorleansServers.StartWithTlsAsync),
        new(QuorleansDirect, null, null, QuorleansClient.ConnectAsync, QuorleansServers.StartDirectAsync),
        new(Etcd, "etcd", "etcd-server", EtcdPeerClient.ConnectAsync, EtcdServers.StartAsync),
        new(EtcdTls, "etcd", "etcd-server", EtcdPeerClient.ConnectAsync, EtcdServers.StartWithTlsAsync),
        new(Redis, "redis-server", "redis-server", RedisPeerClient.ConnectAsync, static (folder, _, cancellation) => RedisServer.StartAsync(folder, cancellation)),
    ];

    /// <summary>The store of a name.</summary>
    public static StoreKind Of(string name) => All.Single(kind => kind.Name == name);

    /// <summary>Explains how to install the program if it is missing; null if it is installed.</summary>
    public string? Missing() => Program is null || FindProgram(Program) is not null
        ? null
        : $"{Name} is not measured: there is no {Program} on the PATH. On Debian and Ubuntu install it with: apt-get install {Package}";

    private static string? FindProgram(string program) =>
        (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator).Select(folder => Path.Combine(folder, program)).FirstOrDefault(File.Exists);
}
