using System.Globalization;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;

namespace Quorleans.Client.Demo;

/// <summary>The part of the demonstration with transactions: clients move money between accounts in different groups, while shards move and a leader dies.</summary>
internal sealed class MoneyPart(IDemoCluster cluster, ICluster client, Narrator narrator, TimeProvider time)
{
    private const int Accounts = 32;
    private const int Clients = 8;
    private const long Opening = 100;
    private const int TransfersWanted = 100;
    private const string Prefix = "account/";
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan CaptureTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(60);
    private long _transfers;
    private int _captures;
    private string? _wrong;

    /// <summary>Moves money, and checks the sum of all accounts repeatedly.</summary>
    /// <returns>Whether the sum was right at every capture.</returns>
    public async Task<bool> RunAsync(CancellationToken cancellationToken)
    {
        narrator.Step("Move money between groups");
        for (int i = 0; i < Accounts; i++) await client.Clerk.PutAsync(NameOf(i), Opening.ToString(CultureInfo.InvariantCulture), cancellationToken);
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task[] working = [.. Enumerable.Range(0, Clients).Select(number => Task.Run(() => TransferAsync(new Random(number), stop.Token), CancellationToken.None)), Task.Run(() => AuditAsync(stop.Token), CancellationToken.None)];
        narrator.Say(string.Create(CultureInfo.InvariantCulture,
            $"{Accounts} accounts with {Opening} each, in the shards of two groups. {Clients} clients move money between them, each time in one transaction. All the while the store is captured and the accounts are added up."));
        await WaitAsync(working, cancellationToken);
        await client.Shards.JoinAsync([new JoiningGroup(3, [.. cluster.Nodes])], cancellationToken);
        await SettleAsync(cancellationToken);
        string victim = ReplicaStatus.FindLeader((await client.GetReplicasAsync(cancellationToken)).Select(static replica => replica.Status).Where(static status => status?.Group == "g1"))?.Node ?? cluster.Nodes[0];
        await cluster.StopNodeAsync(victim, cancellationToken);
        await WaitAsync(working, cancellationToken);
        await cluster.StartNodeAsync(victim, cancellationToken);
        await client.Shards.LeaveAsync([3], cancellationToken);
        await SettleAsync(cancellationToken);
        await WaitAsync(working, cancellationToken);
        await stop.CancelAsync();
        await Task.WhenAll(working);
        await CheckAsync(cancellationToken);
        narrator.Say($"Meanwhile g3 joined and left, and {victim}, which led g1, was stopped abruptly and started again.");
        if (_wrong is null) narrator.Succeed(string.Create(CultureInfo.InvariantCulture, $"{_transfers} transfers, and the sum was {Accounts * Opening} at each of {_captures} captures."));
        else narrator.Fail(_wrong);
        return _wrong is null;
    }

    private async Task TransferAsync(Random random, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            (string from, string to) = (NameOf(random.Next(Accounts)), NameOf(random.Next(Accounts)));
            long amount = random.Next(1, 20);
            try
            {
                await client.Clerk.TransactAsync(
                    async txn =>
                    {
                        long balance = await txn.GetNumberAsync(from);
                        if (from == to || balance < amount) return;
                        txn.Put(from, balance - amount);
                        txn.Put(to, await txn.GetNumberAsync(to) + amount);
                    },
                    stop);
                Interlocked.Increment(ref _transfers);
            }
            catch (OperationCanceledException)
            {
                return;
            }
            catch (ClerkException)
            {
                // The outcome does not matter, because the sum is the same.
                await Task.Delay(Look, time, CancellationToken.None);
            }
        }
    }

    private async Task AuditAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested && _wrong is null)
        {
            try
            {
                await CheckAsync(stop);
                await Task.Delay(Look, time, stop);
            }
            catch (OperationCanceledException)
            {
                return;
            }
            catch (ClientException)
            {
                // The node that held the capture was stopped. The last check, with all nodes up, reports a lasting failure.
            }
        }
    }

    private async Task CheckAsync(CancellationToken cancellationToken)
    {
        await using IStoreReader capture = await client.CaptureAsync(CaptureTimeout, cancellationToken);
        long sum = 0;
        await foreach (ScanItem account in capture.ScanAsync(new CaptureScan { Prefix = "account/"u8.ToArray() }, cancellationToken))
            sum += long.Parse(account.Value.Span, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);
        _captures++;
        if (sum != Accounts * Opening) _wrong = string.Create(CultureInfo.InvariantCulture, $"Capture {_captures} has a sum of {sum}, not of {Accounts * Opening}.");
    }

    private async Task WaitAsync(Task[] working, CancellationToken cancellationToken)
    {
        long goal = Interlocked.Read(ref _transfers) + TransfersWanted;
        while (Interlocked.Read(ref _transfers) < goal)
        {
            // A task ends early only if it fails.
            foreach (Task task in working)
                if (task.IsFaulted) await task;
            await Task.Delay(Look, time, cancellationToken);
        }
    }

    private async Task SettleAsync(CancellationToken cancellationToken)
    {
        for (int look = 0; look < StepTimeout / Look; look++)
        {
            ShardMap map = await client.Shards.GetMapAsync(cancellationToken);
            if (map.Shards.All(static shard => !shard.IsMoving && shard.Owner == shard.Target)) return;
            await Task.Delay(Look, time, cancellationToken);
        }

        throw new ClientException($"the shards have not moved within {StepTimeout.TotalSeconds} s");
    }

    private static string NameOf(int account) => string.Create(CultureInfo.InvariantCulture, $"{Prefix}{account:d2}");
}
