using System.Runtime.CompilerServices;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>
/// A consistent snapshot of all keys and values of a cluster, read while the cluster serves: for backups, and for consistent reads over several shards.
/// </summary>
/// <remarks>
/// When every group has a leader that answers, the leaders hold new writes. Then each one captures its items and resumes its writes. Between the last hold and the first capture no write is
/// acknowledged anywhere. So a write is in the capture if it was acknowledged before another one that is in it was sent, also when the two went to different groups.
/// <code>
/// g1   ──writes──┤hold      capture├──writes──
/// g2   ──writes────┤hold  capture├────writes──
/// </code>
/// </remarks>
public sealed partial class StoreCapture : IAsyncDisposable
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10), AnswerTimeout = TimeSpan.FromSeconds(1), Pause = TimeSpan.FromMilliseconds(100), RenewEvery = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan RepairPause = TimeSpan.FromMilliseconds(500);
    private readonly HedgedCalls _calls;
    private readonly IReadOnlyList<Part> _parts;
    private readonly TimeProvider _time;
    private long _renewedAt;

    private StoreCapture(HedgedCalls calls, IReadOnlyList<Part> parts, TimeProvider time)
    {
        (_calls, _parts, _time, _renewedAt) = (calls, parts, time, time.GetTimestamp());
        Shards = [.. parts.SelectMany(static part => part.Shards).OrderBy(static shard => shard.Shard)];
    }

    /// <summary>The shards, by number.</summary>
    public IReadOnlyList<ShardReport> Shards { get; }

    /// <summary>The timeout for each page.</summary>
    internal TimeSpan ReadTimeout { get; set; } = CallTimeout;

    /// <summary>Captures the store.</summary>
    /// <param name="grains">A connected Orleans client.</param>
    /// <param name="controller">Knows the groups.</param>
    /// <param name="gateways">Connections to single nodes, if the client has some.</param>
    /// <param name="timeout">How long it is tried: groups without a leader and shards that change hands must be waited for.</param>
    /// <param name="time">The clock; null for the system's.</param>
    /// <exception cref="TimeoutException">A group has no leader, or a shard changes hands all the time; the message says which.</exception>
    /// <exception cref="ShardControllerException">The shard controller does not answer.</exception>
    public static async Task<StoreCapture> OpenAsync(
        IGrainFactory grains, IShardController controller, INodeGateways? gateways, TimeSpan timeout, TimeProvider? time = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(controller);
        time ??= TimeProvider.System;
        HedgedCalls calls = new(grains, gateways, time);
        long start = time.GetTimestamp();
        while (true)
        {
            ShardMap map = await controller.GetMapAsync(cancellationToken).ConfigureAwait(false);
            (StoreCapture? capture, string problem) = await TryOpenAsync(calls, map, time, cancellationToken).ConfigureAwait(false);
            if (capture is not null) return capture;
            if (time.GetElapsedTime(start) > timeout) throw new TimeoutException($"The store could not be captured within {timeout.TotalSeconds:0} s: {problem}.");
            await Task.Delay(Pause, time, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Reads a shard in key order.</summary>
    /// <param name="shard">One of <see cref="Shards"/>.</param>
    /// <exception cref="InvalidOperationException">The node that held the capture was restarted or does not answer, or nothing was read for a minute: capture the store again.</exception>
    public IAsyncEnumerable<KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>>> ReadAsync(int shard, CancellationToken cancellationToken = default) => ReadAsync(shard, [], cancellationToken);

    /// <summary>
    /// Reads a shard in key order, without the lifetimes that come before its keys. Without <paramref name="from"/>, call it only if
    /// there are some: earlier programs have none, and would leave out keys.
    /// </summary>
    /// <param name="shard">One of <see cref="Shards"/>.</param>
    /// <param name="from">The first wanted key. Earlier keys may be returned, too.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="InvalidOperationException">As for <see cref="ReadAsync(int, CancellationToken)"/>.</exception>
    internal IAsyncEnumerable<KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>>> ReadItemsAsync(
        int shard, byte[] from, CancellationToken cancellationToken)
    {
        // A node reads after a key, so this one lies just before the wanted one.
        byte[] before = from switch { [] => [], [.. var start, 0] => start, [.. var start, var end] => [.. start, (byte)(end - 1), 0xFF] };
        if (before.Length > 0 && !before.AsSpan().StartsWith(TimesToLive.Prefix)) return ReadAsync(shard, before, cancellationToken);

        // The position behind the lifetime of the last possible key.
        byte[] last = new byte[TimesToLive.Prefix.Length + KeyValueLimits.Default.MaxKeyBytes + 1];
        last.AsSpan().Fill(0xFF);
        TimesToLive.Prefix.CopyTo(last);
        return ReadAsync(shard, last, cancellationToken);
    }

    private async IAsyncEnumerable<KeyValuePair<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>>> ReadAsync(int shard, byte[] after, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        Part part = _parts.First(part => part.Shards.Any(report => report.Shard == shard));
        while (true)
        {
            CapturePage page = await ReadPageAsync(
                part, replica => replica.ReadCapture(part.Ticket, shard, after), static page => page.Damage, cancellationToken)
                .ConfigureAwait(false);
            if (page.Items is not { } items) throw Dropped(part);
            for (int at = 0; at < items.Length;)
            {
                (ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, at) = ReadItem(items, at);
                yield return new(key, value);
                if (at == items.Length) after = key.ToArray();
            }

            if (page.IsEnd) yield break;
        }
    }

    /// <summary>Lets the nodes drop what they hold.</summary>
    public ValueTask DisposeAsync() => new(DropAsync(_calls, _parts));

    // After damage, it waits until a new capture can succeed, or the keys are known to be lost.
    private async Task<T> ReadPageAsync<T>(
        Part part, Func<IRaftReplicaGrain, Task<T>> read, Func<T, CaptureDamage?> damageOf, CancellationToken cancellationToken)
    {
        for (long start = _time.GetTimestamp(); ;)
        {
            T page = await AskAsync(part, read, cancellationToken).ConfigureAwait(false);
            if (damageOf(page) is not { } damage) return page;
            if (!damage.IsRepairing || _time.GetElapsedTime(start) >= ReadTimeout) throw new CaptureDamagedException(part.Node, damage);
            await Task.Delay(RepairPause, _time, cancellationToken).ConfigureAwait(false);
        }
    }

    // A broken connection does not end the capture, but a restart of the node does.
    private async Task<T> AskAsync<T>(Part part, Func<IRaftReplicaGrain, Task<T>> question, CancellationToken cancellationToken)
    {
        long start = _time.GetTimestamp();
        if (_time.GetElapsedTime(_renewedAt, start) > RenewEvery)
        {
            _renewedAt = start;
            await Task.WhenAll(_parts.Select(other => RenewAsync(other, cancellationToken))).ConfigureAwait(false);
        }

        while (true)
        {
            try
            {
                return await _calls.CallAsync(
                    part.Node, route => question(Replica(route, part.Group, part.Node)),
                    HedgedCalls.ChangeSilence, ReadTimeout, cancellationToken).ConfigureAwait(false);
            }
            catch (Exception e) when (e is not (OutOfMemoryException or UnauthorizedAccessException) && !cancellationToken.IsCancellationRequested)
            {
                if (_time.GetElapsedTime(start) >= ReadTimeout)
                {
                    throw new InvalidOperationException(
                        $"Node {part.Node}, which holds the capture of {part.Group}, does not answer. Begin again.", e);
                }
            }

            await Task.Delay(Pause, _time, cancellationToken).ConfigureAwait(false);
        }
    }

    // A node drops its part if nothing is read from it for a minute, and the parts before it may take longer.
    private async Task RenewAsync(Part part, CancellationToken cancellationToken)
    {
        CaptureRange nothing = new(part.Ticket, [], [], [], CaptureContent.Count, IsReverse: false);
        try
        {
            await _calls.CallAsync(
                part.Node, route => Replica(route, part.Group, part.Node).ReadCaptureRange(nothing),
                HedgedCalls.ChangeSilence, ReadTimeout, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellationToken.IsCancellationRequested)
        {
            // The next read of this part reports the problem.
        }
    }

    private static Task DropAsync(HedgedCalls calls, IEnumerable<Part> parts) => Task.WhenAll(parts.Select(async part =>
    {
        try
        {
            await calls.CallAsync(part.Node, EndAsync, HedgedCalls.ChangeSilence, AnswerTimeout, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The node drops it by itself after a minute.
        }

        async Task<bool> EndAsync(IGrainFactory route)
        {
            await Replica(route, part.Group, part.Node).EndCapture(part.Ticket).ConfigureAwait(false);
            return true;
        }
    }));

    private static async Task<(StoreCapture? Capture, string Problem)> TryOpenAsync(HedgedCalls calls, ShardMap map, TimeProvider time, CancellationToken cancellationToken)
    {
        GroupPlace[] groups = [.. CaptureParts.GroupsOf(map)];
        // Find all leaders before the first hold, because a search can take long while a node hangs.
        string?[] leaders = await Task.WhenAll(groups.Select(group => FindLeaderAsync(calls, group, cancellationToken))).ConfigureAwait(false);
        int missing = Array.IndexOf(leaders, null);
        if (missing >= 0) return (null, $"{GroupNames.Of(groups[missing].Gid)} has no leader that answers");

        Hold?[] holds = await Task.WhenAll(groups.Zip(leaders, (group, leader) => HoldAsync(calls, GroupNames.Of(group.Gid), leader!, cancellationToken))).ConfigureAwait(false);
        // Also if a hold is missing: a capture ends the others at once instead of after a second.
        Part?[] parts = await Task.WhenAll(holds.Select(hold => hold is null ? Task.FromResult<Part?>(null) : CaptureAsync(calls, hold, cancellationToken))).ConfigureAwait(false);
        missing = Array.IndexOf(parts, null);
        (StoreCapture? capture, string problem) = missing >= 0
            ? (null, $"{GroupNames.Of(groups[missing].Gid)} has a new leader, or another client captures it")
            : await CompleteAsync(calls, parts!, map, time, cancellationToken).ConfigureAwait(false);
        if (capture is null) await DropAsync(calls, parts.OfType<Part>()).ConfigureAwait(false);
        return (capture, problem);
    }

    private static async Task<(StoreCapture? Capture, string Problem)> CompleteAsync(
        HedgedCalls calls, Part[] parts, ShardMap map, TimeProvider time, CancellationToken cancellationToken)
    {
        IEnumerable<ShardReport> shards = parts.SelectMany(static part => part.Shards);
        int moving = CaptureParts.FindMoving(map, shards.Select(static shard => (shard.Shard, shard.Epoch)));
        if (moving >= 0) return (null, $"shard {moving} is changing hands");
        byte[][] committed = [.. parts.SelectMany(static part => part.Committed)];
        bool[] done = await Task.WhenAll(parts.Select(part => CommitAsync(calls, part, committed, cancellationToken)))
            .ConfigureAwait(false);
        return Array.IndexOf(done, false) is >= 0 and int late
            ? (null, $"node {parts[late].Node} has not executed a committed transaction of {parts[late].Group}, or has dropped its part")
            : (new StoreCapture(calls, parts, time), "");
    }

    /// <summary>Adds the committed transactions that a part has only prepared.</summary>
    private static async Task<bool> CommitAsync(HedgedCalls calls, Part part, byte[][] committed, CancellationToken cancellationToken)
    {
        byte[][] late = CaptureParts.FindCommitted(part.Prepared, committed);
        try
        {
            return late.Length == 0
                || await calls.CallAsync(part.Node, SendAsync, CallTimeout, CallTimeout, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e)
            when (e is not (OutOfMemoryException or UnauthorizedAccessException) && !cancellationToken.IsCancellationRequested)
        {
            return false;
        }

        Task<bool> SendAsync(IGrainFactory route) => Replica(route, part.Group, part.Node).CommitCapture(part.Ticket, late);
    }

    // Asks all nodes at once, because some may hang.
    private static async Task<string?> FindLeaderAsync(HedgedCalls calls, GroupPlace group, CancellationToken cancellationToken)
    {
        string name = GroupNames.Of(group.Gid);
        await foreach (Task<ReplicaStatus?> answer in Task.WhenEach(group.Nodes.Select(node =>
            TryAsync(calls, node.Name, route => Replica(route, name, node.Name).GetState(), HedgedCalls.QuestionSilence, AnswerTimeout, cancellationToken))).ConfigureAwait(false))
        {
            if (await answer.ConfigureAwait(false) is { IsLeader: true } leader) return leader.Node;
        }

        return null;
    }

    private static async Task<Hold?> HoldAsync(HedgedCalls calls, string group, string node, CancellationToken cancellationToken) =>
        await TryAsync(calls, node, route => Replica(route, group, node).HoldWrites(), CallTimeout, AnswerTimeout, cancellationToken).ConfigureAwait(false) is { Ticket: not 0 } reply
            ? new Hold(group, node, reply.Ticket)
            : null;

    private static async Task<Part?> CaptureAsync(HedgedCalls calls, Hold hold, CancellationToken cancellationToken) =>
        await TryAsync(calls, hold.Node, route => Replica(route, hold.Group, hold.Node).Capture(hold.Ticket), CallTimeout, CallTimeout, cancellationToken).ConfigureAwait(false) is { Ticket: not 0 } reply
            ? new Part(hold.Group, hold.Node, reply.Ticket, reply.Shards) { Prepared = reply.Prepared, Committed = reply.Committed }
            : null;

    // Returns null if the node does not answer.
    private static async Task<T?> TryAsync<T>(HedgedCalls calls, string node, Func<IGrainFactory, Task<T>> call, TimeSpan silence, TimeSpan timeout, CancellationToken cancellationToken)
        where T : class
    {
        try
        {
            return await calls.CallAsync(node, call, silence, timeout, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not (OutOfMemoryException or UnauthorizedAccessException) && !cancellationToken.IsCancellationRequested)
        {
            return null;
        }
    }

    private static (ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, int Next) ReadItem(byte[] items, int at)
    {
        PayloadReader reader = new(items.AsSpan(at));
        int key = reader.Bytes().Length, keyEnd = at + reader.Position;
        int value = reader.Bytes().Length, end = at + reader.Position;
        if (reader.Failed || key == 0) throw new InvalidDataException("A captured page is malformed.");
        return (items.AsMemory(keyEnd - key, key), items.AsMemory(end - value, value), end);
    }

    private static InvalidOperationException Dropped(Part part) => new(
        $"Node {part.Node} has dropped the capture of {part.Group}: the node was restarted, or the capture was not read for a minute. "
        + "Begin again.");

    private static IRaftReplicaGrain Replica(IGrainFactory route, string group, string node) => route.GetGrain<IRaftReplicaGrain>($"{group}/{node}");

    private sealed record Hold(string Group, string Node, long Ticket);

    private sealed record Part(string Group, string Node, long Ticket, IReadOnlyList<ShardReport> Shards)
    {
        public IReadOnlyList<byte[]> Prepared { get; init; } = [];

        public IReadOnlyList<byte[]> Committed { get; init; } = [];
    }
}
