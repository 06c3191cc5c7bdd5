using System.Runtime.CompilerServices;
using Quorleans.KeyValue.Runs;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;

namespace Quorleans.KeyValue.Engine;

/// <summary>
/// Writes a run with the changes of each shard, and then a manifest. A shard that is new to the catalog is written whole: after the
/// cluster's version has risen, after a snapshot of an earlier format was installed, and after a move has replaced the shard.
/// </summary>
internal sealed class Checkpoint : ICheckpoint
{
    private readonly StoreFiles _files;
    private readonly long _index;
    private readonly RunFormat _format;
    private readonly Part[] _parts;
    private readonly Catalog? _before;
    private readonly StatePin _pin;
    private readonly BacklogFiles _backlogs;
    private StoreState? _clone;
    private Catalog? _written;

    /// <summary>Captures the state, on the loop.</summary>
    public Checkpoint(StoreFiles files, long index, bool mayRewrite)
    {
        StoreState state = files.Store.State;
        (_files, _index, _clone, _pin) = (files, index, state.Clone(), files.Store.Pin());
        _before = (Catalog?)files.Current?.Retain();
        (_backlogs, _format) = (new BacklogFiles(files), files.Format);
        _parts = new Part[state.Shards.Length];
        for (int i = 0; i < _parts.Length; i++)
        {
            // A shard without keys needs none of its runs.
            Shard shard = state.DataOf(i);
            bool continues = shard.Keys > 0 && _before is not null && shard.Cache.Stored == _before.Sets[i];
            if (mayRewrite && !state.IsBeingCopied(i) && IsMostlyChanged(shard)) continues = false;
            if (!shard.Cache.IsPartial && shard.Cache.Stored?.Damage is not null) continues = false;
            _parts[i] = new Part(shard, shard.Cache.BeginCheckpoint(), continues);
        }
    }

    /// <inheritdoc/>
    public void WriteTo(Stream destination, CancellationToken cancellationToken)
    {
        StoreState state = _clone ?? throw new ObjectDisposedException(nameof(Checkpoint));
        _backlogs.Write(cancellationToken);
        using (var output = new RunOutput(_files, _files.Engine.FileBytes, _format))
        {
            var lastKeys = new byte[]?[_parts.Length];
            for (int i = 0; i < _parts.Length; i++) lastKeys[i] = Write(i, state.DataOf(i), output, cancellationToken);
            output.Commit();

            var sets = new RunSet[_parts.Length];
            for (int i = 0, next = 0; i < sets.Length; i++)
            {
                RunSet old = _parts[i].Continues ? _before!.Sets[i] : new RunSet(_files, [], _index, 0, []);
                if (lastKeys[i] is not { } last)
                {
                    sets[i] = old;
                    continue;
                }

                byte[] highest = last.AsSpan().SequenceCompareTo(old.HighestKey) > 0 ? last : old.HighestKey;
                _parts[i].Run = output.Durable[next++];
                sets[i] = new RunSet(_files, [_parts[i].Run!, .. old.Runs], old.BaseIndex, state.DataOf(i).Bytes, highest)
                {
                    Sums = ItemSums.Of(state.DataOf(i)),
                };
            }

            _written = new Catalog(_files, sets, _index);
        }

        _files.Store.WriteManifest(state, CatalogCodec.Encode(_written), destination, cancellationToken);
    }

    /// <summary>Drops the clone. <see cref="Complete"/> or <see cref="Abort"/> must follow.</summary>
    public void Dispose()
    {
        _clone = null;
        _pin.Release();
    }

    /// <inheritdoc/>
    public ISnapshotFiles Complete()
    {
        // Merges may have replaced older runs meanwhile. They count from the next manifest on.
        Catalog written = _written!;
        Catalog? current = _files.Current;
        RunSet[] sets = [.. written.Sets];
        for (int i = 0; i < sets.Length; i++)
        {
            if (_parts[i].Continues && current!.Sets[i] is var merged && merged != _before!.Sets[i])
            {
                RunSet own = sets[i];
                sets[i] = _parts[i].Run is { } run
                    ? new RunSet(_files, [run, .. merged.Runs], merged.BaseIndex, own.LiveBytes, own.HighestKey) { Sums = own.Sums }
                    : merged;
            }

            _parts[i].Shard.Cache.CompleteCheckpoint(sets[i]);
        }

        _files.Replace(new Catalog(_files, sets, _index) { MergedBytes = (current?.MergedBytes ?? 0) - (_before?.MergedBytes ?? 0) });
        using (_backlogs) _backlogs.Complete();
        _files.Cache.OnEvictable();
        _files.Checkpoints++;
        _files.Engine.Counters.Checkpoints.Add(1);
        _before?.Dispose();
        return written;
    }

    /// <inheritdoc/>
    public void Abort()
    {
        Dispose();
        foreach (Part part in _parts) part.Shard.Cache.AbortCheckpoint();
        _backlogs.Dispose();
        _written?.Dispose();
        _before?.Dispose();
    }

    /// <summary>Whether a shard is all in memory, and a whole merge would follow a run with its changes at once.</summary>
    private static bool IsMostlyChanged(Shard shard) =>
        !shard.Cache.IsPartial && 2 * shard.Items.ChangedKeys >= shard.Keys && 2 * shard.Cache.ChangedBytes >= shard.Bytes;

    /// <returns>The last key that was written; null if the shard needs no run.</returns>
    private byte[]? Write(int number, Shard shard, RunOutput output, CancellationToken cancellationToken)
    {
        Part part = _parts[number];
        if (shard.Keys == 0 || (part.Continues && part.Changes.Count == 0)) return null;
        RunFileWriter writer = output.Next(part.Continues ? Math.Min(part.Changes.Bytes, shard.Bytes) : shard.Bytes);
        writer.Begin(part.Continues ? _before!.Index : 0, _index);
        Slice last = part.Continues
            ? WriteChanges(shard, part.Changes, writer, cancellationToken)
            : WriteAll(shard, writer, cancellationToken);
        writer.End();
        return last.Span.ToArray();
    }

    private static Slice WriteChanges(Shard shard, ChangedKeys changes, RunFileWriter writer, CancellationToken cancellationToken)
    {
        Slice[] keys = changes.ToArray();
        keys.AsSpan().Sort(static (left, right) => left.Span.SequenceCompareTo(right.Span));
        for (int i = 0; i < keys.Length; i++)
        {
            ReadOnlySpan<byte> key = keys[i].Span;
            if (i > 0 && key.SequenceEqual(keys[i - 1].Span)) continue;
            cancellationToken.ThrowIfCancellationRequested();

            // A key that was added and removed since the last checkpoint needs its mark, too: a follower's checkpoint may lie between.
            ref readonly Item item = ref shard.Cache.Peek(key);
            if (!Unsafe.IsNullRef(in item))
            {
                writer.Add(key, item.Value, item.Version);
                continue;
            }

            Invariant.Check(shard.Cache.IsKnown(key), "a changed key was evicted before it was written");
            writer.AddMark(key, shard.Revision);
        }

        return keys[^1];
    }

    private static Slice WriteAll(Shard shard, RunFileWriter writer, CancellationToken cancellationToken)
    {
        Invariant.Check(!shard.Cache.IsPartial, "a partial shard is missing in the catalog");
        using var scope = new CursorScope();
        Slice last = default;
        for (ItemCursor cursor = shard.Cache.Seek([], inclusive: true, scope); !cursor.IsEnd; cursor.Move())
        {
            cancellationToken.ThrowIfCancellationRequested();
            last = cursor.Key;
            writer.Add(last.Span, cursor.Value, cursor.Version);
        }

        return last;
    }

    /// <param name="Shard">The live shard, which only the loop may use.</param>
    /// <param name="Changes">Its changed keys.</param>
    /// <param name="Continues">Whether its run goes on top of its earlier ones.</param>
    private sealed record Part(Shard Shard, ChangedKeys Changes, bool Continues)
    {
        public Run? Run { get; set; }
    }
}
