using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Benchmarks.Peers.Servers;

/// <summary>An etcd cluster of three members with etcd's default settings.</summary>
internal static class EtcdServers
{
    private const int Members = 3;

    // The largest size that etcd recommends. A run with values of 16 KiB would exceed the default of 2 GiB.
    private const long QuotaBytes = 8L << 30;

    /// <summary>Starts it.</summary>
    public static Task<IPeerServers> StartAsync(string folder, string silo, CancellationToken cancellationToken) =>
        StartMembersAsync(folder, null, cancellationToken);

    /// <summary>Starts it with mutual TLS for clients and peers. Its endpoints end with "|" and the folder of the certificates.</summary>
    public static async Task<IPeerServers> StartWithTlsAsync(string folder, string silo, CancellationToken cancellationToken) =>
        await StartMembersAsync(folder, await EtcdCertificates.MakeAsync(Path.Combine(folder, "tls"), cancellationToken),
            cancellationToken);

    private static async Task<IPeerServers> StartMembersAsync(string folder, EtcdCertificates? tls, CancellationToken cancellationToken)
    {
        string scheme = tls is null ? "http" : "https";
        int first = Ports.FindRun(2 * Members);
        string[] clients = [.. Enumerable.Range(0, Members).Select(i => FormattableString.Invariant($"{scheme}://127.0.0.1:{first + i}"))];
        string[] peers =
            [.. Enumerable.Range(0, Members).Select(i => FormattableString.Invariant($"{scheme}://127.0.0.1:{first + Members + i}"))];
        string all = string.Join(',', peers.Select(static (peer, i) => FormattableString.Invariant($"m{i}={peer}")));
        using HttpClient web = new(tls?.CreateHandler() ?? new SocketsHttpHandler()) { Timeout = TimeSpan.FromSeconds(2) };
        return await ServerProcesses.StartAsync(
            string.Join(',', clients) + (tls is null ? "" : $"|{tls.Folder}"), StoreKind.Etcd,
            [
                .. Enumerable.Range(0, Members).Select(i => (string[])
                [
                    "--name", FormattableString.Invariant($"m{i}"), "--data-dir", Path.Combine(folder, FormattableString.Invariant($"m{i}")), "--logger", "zap", "--log-level", "error",
                    "--listen-client-urls", clients[i], "--advertise-client-urls", clients[i], "--listen-peer-urls", peers[i], "--initial-advertise-peer-urls", peers[i],
                    "--initial-cluster", all, "--initial-cluster-state", "new", "--quota-backend-bytes", FormattableString.Invariant($"{QuotaBytes}"),
                    .. tls?.Options ?? [],
                ]),
            ],
            async cancellation =>
            {
                foreach (string client in clients)
                {
                    using HttpResponseMessage answer = await web.GetAsync(new Uri($"{client}/health"), cancellation);
                    if (!answer.IsSuccessStatusCode) return false;
                }

                return true;
            },
            cancellationToken);
    }
}
