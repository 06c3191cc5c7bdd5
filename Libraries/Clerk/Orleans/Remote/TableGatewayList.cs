using System.Net;
using Orleans.Messaging;
using Quorleans.Hosting;

namespace Quorleans.Clerk;

/// <summary>The gateways of the active silos in a membership table.</summary>
/// <param name="read">Reads the table.</param>
/// <param name="maxStaleness">The interval at which Orleans reads the table.</param>
internal sealed class TableGatewayList(Func<CancellationToken, Task<IEnumerable<MembershipEntry>>> read, TimeSpan maxStaleness)
    : IGatewayListProvider
{
    private static readonly TimeSpan TimeBeforeProbe = TimeSpan.FromSeconds(1);
    private volatile MembershipEntry[]? _active;

    /// <summary>Creates the list of a table.</summary>
    public TableGatewayList(IMembershipTable table, TimeSpan maxStaleness)
        : this(ReaderOf(table), maxStaleness)
    {
    }

    /// <summary>The gateways for the time in which the table has no majority or no silo, because running silos continue to serve.</summary>
    public GatewayAddresses? Fallback { get; init; }

    /// <summary>Returns the reason if TLS keeps this client from the table, and null otherwise.</summary>
    public Func<CancellationToken, Task<string?>>? FindTlsProblem { get; init; }

    /// <summary>The active silos with gateways, as they were last read.</summary>
    public IReadOnlyList<MembershipEntry> Active => _active ?? [];

    /// <inheritdoc/>
    public TimeSpan MaxStaleness => maxStaleness;

    /// <inheritdoc/>
    public bool IsUpdatable => true;

    /// <inheritdoc/>
    /// <exception cref="SiloUnavailableException">The table cannot be reached.</exception>
    public Task InitializeGatewayListProvider() => Fallback is null ? GetGateways() : Task.CompletedTask;

    /// <inheritdoc/>
    public Task<IList<Uri>> GetGateways() => GetGatewaysAsync(CancellationToken.None);

    /// <inheritdoc/>
    /// <exception cref="SiloUnavailableException">The table cannot be reached. Orleans keeps the known gateways.</exception>
    /// <exception cref="ClusterException">The nodes belong to another cluster, or TLS fails with all of them.</exception>
    public async Task<IList<Uri>> GetGatewaysAsync(CancellationToken cancellationToken)
    {
        try
        {
            Task<IEnumerable<MembershipEntry>> reading = read(cancellationToken);
            if (_active is null && FindTlsProblem is { } find) await CheckTlsAsync(reading, find, cancellationToken).ConfigureAwait(false);
            MembershipEntry[] active = _active =
                [.. (await reading.ConfigureAwait(false)).Where(static entry => entry is { Status: SiloStatus.Active, ProxyPort: > 0 })];
            if (active.Length > 0 || Fallback is null) return Array.ConvertAll(active, ToGateway);
        }
        catch (Exception cause) when (
            cause is ClusterException { Error: ClusterError.MembersUnavailable } or ClerkException { Error: ClerkError.DeadlineExceeded })
        {
            // A client may start before the silos. By default Orleans repeats the start only after exceptions of its own.
            if (Fallback is null) throw new SiloUnavailableException(cause.Message, cause);
        }

        return await Fallback.GetGateways().ConfigureAwait(false);
    }

    private static Func<CancellationToken, Task<IEnumerable<MembershipEntry>>> ReaderOf(IMembershipTable table)
    {
        bool exists = false;
        return async cancellationToken =>
        {
            if (!exists) await table.InitializeMembershipTableAsync(tryInitTableVersion: true, cancellationToken).ConfigureAwait(false);
            exists = true;
            return (await table.ReadAllAsync(cancellationToken).ConfigureAwait(false)).Members.Select(static row => row.Item1);
        };
    }

    private static Uri ToGateway(MembershipEntry entry) =>
        SiloAddress.New(new IPEndPoint(entry.SiloAddress.Endpoint.Address, entry.ProxyPort), entry.SiloAddress.Generation).ToGatewayUri();

    // A port that refuses a client only closes the connection, and the client would retry for minutes.
    private static async Task CheckTlsAsync(Task reading, Func<CancellationToken, Task<string?>> find, CancellationToken cancellationToken)
    {
        await reading.WaitAsync(TimeBeforeProbe, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (reading.IsCompletedSuccessfully) return;
        Task<string?> probe = find(cancellationToken);
        await Task.WhenAny(reading, probe).ConfigureAwait(false);
        if (reading.IsCompletedSuccessfully || await probe.ConfigureAwait(false) is not { } problem) return;
        reading.Ignore();
        throw new ClusterException(ClusterError.Configuration, $"The client {problem}.");
    }
}
