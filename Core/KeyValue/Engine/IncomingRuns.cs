using Quorleans.KeyValue.Runs;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;
using Quorleans.Raft.Storage;

namespace Quorleans.KeyValue.Engine;

/// <summary>
/// Receives the runs of a leader's manifest that this replica lacks. If its own runs of a shard are as of an index from the leader's
/// <see cref="RunSet.BaseIndex"/> on, it takes only the runs that end later, and puts them on top. Otherwise it takes all of them,
/// and also if its own are damaged.
/// </summary>
internal sealed class IncomingRuns : IIncomingFiles
{
    private readonly StoreFiles _files;
    private readonly StoreState _state;
    private readonly long _index;
    private readonly ShardRuns[] _shards;
    private readonly Catalog? _own;
    private readonly bool[] _isIntact; // by shard, as of the beginning
    private readonly RunOutput _output;
    private readonly List<(long Offset, RunInfo Info)> _wanted = [];
    private readonly int[] _firstWanted; // by shard, and one more for the end
    private RunFileWriter? _writer;
    private int _complete;
    private long _received;

    /// <exception cref="DiskFullException">The disk has not enough space for the missing runs.</exception>
    public IncomingRuns(StoreFiles files, StoreState state, (long Index, ShardRuns[] Shards) leader, Catalog? own)
    {
        (_files, _state, _index, _shards, _own) = (files, state, leader.Index, leader.Shards, own);
        _isIntact = Array.ConvertAll(own?.Sets ?? [], static set => set.Damage is null);
        _firstWanted = new int[_shards.Length + 1];
        for (int i = 0; i < _shards.Length; i++)
        {
            foreach (RunInfo run in _shards[i].Runs)
            {
                if (!Keeps(i) || run.LastRevision > own!.IndexOf(i)) _wanted.Add((Length, run));
                Length += run.Length;
            }

            _firstWanted[i + 1] = _wanted.Count;
        }

        IDisk disk = files.Engine.Runs.Disk;
        (long needed, long available) = (_wanted.Sum(static run => run.Info.Length), disk.AvailableBytes);
        if (needed > available)
        {
            throw new DiskFullException(
                $"'{disk.Path}' has {available:N0} bytes left, and lacks {needed:N0} bytes of the leader's data of {files.Owner}.");
        }

        // Small files, because only complete ones outlive an interrupted transfer.
        _output = new RunOutput(files, files.Engine.FileBytes / 4);
        own?.Retain();
    }

    /// <inheritdoc/>
    public long Length { get; }

    /// <inheritdoc/>
    public long Next => _complete == _wanted.Count ? Length : _wanted[_complete].Offset + _received;

    /// <inheritdoc/>
    public void Write(ReadOnlySpan<byte> bytes)
    {
        RunInfo run = _wanted[_complete].Info;
        if (_writer is null) (_writer = _output.Next(run.Length)).BeginCopy(run);
        bytes = bytes[..(int)Math.Min(bytes.Length, run.Length - _received)];
        _writer.AppendCopy(bytes);
        _files.ReceivedBytes += bytes.Length;
        _files.Engine.Counters.ReceivedBytes.Add(bytes.Length);
        if ((_received += bytes.Length) < run.Length) return;
        _writer.EndCopy();
        (_writer, _received, _complete) = (null, 0, _complete + 1);
    }

    /// <inheritdoc/>
    public object Finish(Stream manifest, CancellationToken cancellationToken)
    {
        _output.Commit();
        var catalog = new Catalog(_files, [.. Enumerable.Range(0, _shards.Length).Select(Assemble)], _index);
        try
        {
            _files.Store.WriteManifest(_state, CatalogCodec.Encode(catalog), manifest, cancellationToken);
            StoreFiles.Open(_state, catalog);
            return _state;
        }
        catch
        {
            catalog.Dispose();
            throw;
        }
    }

    /// <inheritdoc/>
    public ISnapshotFiles Salvage()
    {
        var sets = new RunSet[_shards.Length];
        long[] indexes = new long[_shards.Length];
        for (int i = 0; i < sets.Length; i++)
        {
            bool isDurable = _firstWanted[i + 1] <= _output.Durable.Count;
            sets[i] = isDurable ? Assemble(i) : _own?.Sets[i] ?? new RunSet(_files, [], 0, 0, []);
            indexes[i] = isDurable ? _index : _own?.IndexOf(i) ?? -1;
        }

        return new Catalog(_files, sets, _index) { Indexes = indexes };
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _output.Dispose();
        _own?.Dispose();
    }

    private bool Keeps(int shard) =>
        _own is not null && _isIntact[shard] && _own.IndexOf(shard) >= _shards[shard].BaseIndex && _own.IndexOf(shard) <= _index;

    private RunSet Assemble(int shard)
    {
        ShardRuns leader = _shards[shard];
        Run[] received = [.. _output.Durable.Take(_firstWanted[shard].._firstWanted[shard + 1])];
        if (!Keeps(shard)) return new RunSet(_files, leader, received);
        RunSet own = _own!.Sets[shard];
        return new RunSet(_files, leader with { BaseIndex = own.BaseIndex }, [.. received, .. own.Runs]);
    }
}
