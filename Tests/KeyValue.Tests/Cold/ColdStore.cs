using Quorleans.KeyValue.Engine;
using Quorleans.KeyValue.Runs;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;
using Quorleans.Simulation;

namespace Quorleans.KeyValue.Tests;

/// <summary>
/// A store with files on a simulated disk, driven as a node's loop drives it. A test chooses the order of the steps. Steps of the loop run
/// as a turn, so any read of the disk in them fails.
/// </summary>
internal sealed class ColdStore : IDiskHost, IDisposable
{
    private readonly Func<KeyValueStateMachine> _create;
    private readonly RunOptions _options;
    private readonly Queue<Action> _deletions = new();
    private (byte[]? Bytes, long Index, ISnapshotFiles? Files) _snapshot;
    private (ICheckpoint Work, long Index, byte[]? Manifest)? _checkpoint;
    private ulong _starts;

    public ColdStore(Func<KeyValueStateMachine> create, int seed = 1, int blockBytes = 4096)
    {
        (_create, Disk) = (create, new SimulatedDisk(seed));
        _options = new RunOptions { BlockBytes = blockBytes, BufferBytes = 4 * blockBytes, CacheBytes = 8 * blockBytes, MaxOpenFiles = 5 };
        Restart(UnsyncedFate.Lost);
    }

    public SimulatedDisk Disk { get; }

    public StorageEngine Engine { get; private set; } = null!;

    public KeyValueStateMachine Machine { get; private set; } = null!;

    public StoreFiles Files => (StoreFiles)Machine.Files!;

    /// <summary>The last applied entry.</summary>
    public long Index { get; private set; }

    public long SnapshotIndex => _snapshot.Index;

    public bool HasManifest => _snapshot.Files is not null;

    public bool IsWritingCheckpoint => _checkpoint is not null;

    public List<Exception> Damage { get; } = [];

    /// <summary>Called while a fetch is in progress: before and after its reads.</summary>
    public Action? Meanwhile { get; set; }

    public string[] RunFiles => [.. Disk.List().Where(static name => name.StartsWith(RunStore.Prefix, StringComparison.Ordinal))];

    void IDiskHost.DeleteAside(Action delete) => _deletions.Enqueue(delete);

    void IDiskHost.OnDamaged(Exception reason) => Damage.Add(reason);

    public static T OnLoop<T>(Func<T> step)
    {
        using (EventLoop.Enter()) return step();
    }

    public static void OnLoop(Action step)
    {
        using (EventLoop.Enter()) step();
    }

    public static void Read(IFetch fetch)
    {
        for (int i = 0; i < fetch.Parts; i++) fetch.Read(i);
    }

    /// <summary>Loses the power, and starts from the last snapshot.</summary>
    public void Restart(UnsyncedFate fate)
    {
        Engine?.Dispose();
        Disk.Restart(fate);
        _deletions.Clear();
        _checkpoint = null;
        Engine = new StorageEngine(Disk, _options, ++_starts) { FileBytes = 16 * _options.BlockBytes, LongMergeBytes = 2000 };
        Machine = Engine.Attach(_create());
        if (_snapshot.Bytes is { } bytes) Machine.Install(Machine.Load(new MemoryStream(bytes), CancellationToken.None));
        Files.Start(this);
        (Index, _snapshot.Files) = (_snapshot.Index, Files.RetainFiles());
        Engine.DeleteLeftovers();
    }

    public byte[] Apply(LogEntry entry)
    {
        Assert.Equal(++Index, entry.Index.Value);
        return WithKeys(entry.Payload, FetchPurpose.Apply, () => Machine.Apply(entry, wantResult: true).ToArray());
    }

    public byte[] Query(byte[] request) => OnLoop(() => Machine.Detach(request)) is { } read
        ? read().ToArray()
        : WithKeys(request, FetchPurpose.Query, () => Machine.Query(request).ToArray());

    public void EvictAll() => OnLoop(() =>
    {
        while (Files.Evict(long.MaxValue)) Files.Measure();
    });

    public void BeginCheckpoint(bool mayRewrite = false) =>
        _checkpoint = (OnLoop(() => Files.BeginCheckpoint(new LogIndex(Index), mayRewrite)), Index, null);

    /// <summary>Writes the files of the checkpoint; the next call ends it.</summary>
    public void ContinueCheckpoint(bool fails = false)
    {
        (ICheckpoint work, long index, byte[]? manifest) = _checkpoint!.Value;
        if (manifest is null && !fails)
        {
            using (work) _checkpoint = (work, index, TestStore.Written(work));
            return;
        }

        _checkpoint = null;
        if (fails || index < _snapshot.Index) OnLoop(work.Abort);
        else Keep(manifest!, index, OnLoop(work.Complete));
    }

    /// <summary>Takes a checkpoint, or a snapshot with all items below the cluster version of runs.</summary>
    public void Checkpoint()
    {
        if (!Files.IsActive)
        {
            using ISnapshotView view = Machine.Capture();
            Keep(TestStore.Written(view), Index, null);
            return;
        }

        if (!IsWritingCheckpoint) BeginCheckpoint();
        while (IsWritingCheckpoint) ContinueCheckpoint();
    }

    public void MergeAll()
    {
        while (OnLoop(() => Files.BeginMerge(long.MaxValue, isSending: false)) is { } merge)
        {
            merge.Run(CancellationToken.None);
            OnLoop(merge.Complete);
            OnLoop(merge.Dispose);
        }
    }

    public void DeleteFiles()
    {
        while (_deletions.TryDequeue(out Action? delete)) delete();
    }

    /// <summary>Installs the last checkpoint of a leader.</summary>
    /// <param name="leader">The leader.</param>
    /// <param name="chunkBytes">The size of a chunk.</param>
    /// <param name="interruptAfter">The number of chunks after which the transfer begins again.</param>
    /// <returns>The bytes of runs that were sent.</returns>
    public long Receive(ColdStore leader, int chunkBytes = 1 << 20, int interruptAfter = -1)
    {
        long sent = 0;
        IIncomingFiles incoming = Files.Receive(new MemoryStream(leader._snapshot.Bytes!), _snapshot.Files, CancellationToken.None);
        for (; incoming.Next < incoming.Length; interruptAfter--)
        {
            if (interruptAfter == 0)
            {
                using ISnapshotFiles kept = incoming.Salvage();
                incoming.Dispose();
                DeleteFiles();
                incoming = Files.Receive(new MemoryStream(leader._snapshot.Bytes!), kept, CancellationToken.None);
                continue;
            }

            byte[] chunk = leader._snapshot.Files!.Read(incoming.Next, chunkBytes);
            incoming.Write(chunk);
            sent += chunk.Length;
        }

        using MemoryStream manifest = new();
        object state = incoming.Finish(manifest, CancellationToken.None);
        incoming.Dispose();
        OnLoop(() => Machine.Install(state));
        Keep(manifest.ToArray(), Index = leader._snapshot.Index, Files.RetainFiles());
        return sent;
    }

    /// <summary>Releases everything, as the removal of a replica does.</summary>
    public void Remove()
    {
        Files.Close();
        _snapshot.Files?.Dispose();
        _snapshot = default;
        DeleteFiles();
    }

    public void Dispose() => Engine.Dispose();

    // The store measures only the shards that have reported a change.
    private void CheckTotals()
    {
        if (!Files.IsActive) return;
        CacheSizes all = default;
        for (int i = 0; i < Machine.State.Shards.Length; i++) all = all.Plus(CacheSizes.Of(Machine.State.DataOf(i)));
        DiskUse use = Files.Measure();
        Assert.Equal(
            (all.CachedBytes, all.UnwrittenBytes, all.ChangedBytes, all.ChangedKeys, all.PatchedBytes, all.PartialShards > 0),
            (use.CacheBytes, use.UnwrittenBytes, use.ChangedBytes, use.ChangedKeys, use.PatchedBytes, use.IsPartial));
    }

    private void Keep(byte[] snapshot, long index, ISnapshotFiles? files)
    {
        _snapshot.Files?.Dispose();
        _snapshot = (snapshot, index, files);
    }

    private byte[] WithKeys(ReadOnlyMemory<byte> payload, FetchPurpose purpose, Func<byte[]> use)
    {
        IFetch? held = null;
        try
        {
            for (int round = 0; OnLoop(() => Files.Prefetch(payload, purpose)) is { } fetch; round++)
            {
                held?.Dispose();
                held = fetch;
                Assert.InRange(round, 0, 8);
                Meanwhile?.Invoke();
                Read(fetch);
                Meanwhile?.Invoke();
                OnLoop(fetch.Accept);
            }

            byte[] result = OnLoop(use);
            CheckTotals();
            return result;
        }
        finally
        {
            held?.Dispose();
        }
    }
}
