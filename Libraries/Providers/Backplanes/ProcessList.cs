using System.Text;
using Orleans.Configuration;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Keys;

namespace Quorleans.Providers.Backplanes;

/// <summary>The processes of a backplane: one leased, empty key <c>$members/NAME/{SERVICE/CLUSTER}/ADDRESS</c> for each.</summary>
/// <remarks>The cluster id is a part of the key, because an observer can be called only inside its Orleans cluster.</remarks>
/// <param name="clerk">A Clerk for system keys.</param>
/// <param name="name">The backplane's name.</param>
/// <param name="cluster">The application's ids.</param>
internal sealed class ProcessList(IClerk clerk, string name, ClusterOptions cluster)
{
    /// <summary>The time for which the key of a dead process stays.</summary>
    public static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(15);

    private readonly byte[] _prefix =
    [
        .. KeyFamilies.Members.Prefix, .. Encoding.ASCII.GetBytes($"{name}/{{"),
        .. KeyText.Escape(cluster.ServiceId), (byte)'/', .. KeyText.Escape(cluster.ClusterId), .. "}/"u8,
    ];

    /// <summary>Lists an address until its lease is lost or the token is cancelled.</summary>
    /// <param name="address">The address.</param>
    /// <param name="listed">Called when the key is stored.</param>
    /// <param name="cancellationToken">Removes the key.</param>
    public async Task HoldAsync(string address, Action listed, CancellationToken cancellationToken)
    {
        Lease lease = clerk.StartLease(TimeToLive);
        await using (lease.ConfigureAwait(false))
        {
            byte[] key = [.. _prefix, .. KeyText.Escape(address)];
            await lease.PutAsync(key, default, cancellationToken).ConfigureAwait(false);
            listed();
            using CancellationTokenSource end = CancellationTokenSource.CreateLinkedTokenSource(lease.Ended, cancellationToken);
            await Task.Delay(Timeout.Infinite, end.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        }
    }

    /// <summary>Reports all addresses, and again after each change.</summary>
    public async Task WatchAsync(Action<IReadOnlyCollection<string>> report, CancellationToken cancellationToken)
    {
        HashSet<string> all = [];
        bool isReady = false;
        IWatch watch = clerk.Watch(new WatchRequest { Prefix = _prefix, Start = WatchStart.State, RestartsWhenBehind = true });
        await foreach (WatchEvent change in watch.WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            if (change.Kind == WatchEventKind.Restart) (all, isReady) = ([], false);
            else if (change.Kind == WatchEventKind.Ready) isReady = true;
            else if (change.Kind == WatchEventKind.Delete) all.Remove(AddressOf(change.Key.Span));
            else all.Add(AddressOf(change.Key.Span));
            if (isReady) report(all);
        }
    }

    private string AddressOf(ReadOnlySpan<byte> key) => Encoding.UTF8.GetString(KeyText.Unescape(key[_prefix.Length..]));
}
