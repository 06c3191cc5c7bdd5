using Quorleans.KeyValue.Runs;
using Quorleans.KeyValue.Store;
using Quorleans.Raft;
using Quorleans.Raft.Storage;

namespace Quorleans.KeyValue.Engine;

/// <summary>
/// A whole merge of a damaged shard, which fills the holes of its runs with other replicas' copies. The result counts only if it has the
/// sums of the shard's last checkpoint. So no copy needs to be trusted, or to be of a certain position of the log.
/// </summary>
internal sealed class ShardRepair : IRepair
{
    private const int CopiesInStep = 16, MostRanges = 16;

    private readonly StoreFiles _files;
    private readonly int _number;
    private readonly Shard _shard;
    private readonly RunSet _set;
    private readonly IDisposable _reference;
    private readonly RunOutput _output;
    private readonly long _revision;
    private readonly byte[] _end;
    private readonly bool _acceptsLoss;
    private readonly Dictionary<ulong, long> _assumed;
    private readonly List<KeyRange> _holes = [];
    private readonly List<byte[]> _lostKeys = [];
    private RunFileWriter? _writer;
    private RangeCopy? _asked;
    private byte[] _position = [];
    private ItemSums _sums;
    private bool _lacksCopy;

    public ShardRepair(StoreFiles files, int number, bool acceptsLoss)
    {
        (_files, _number, _acceptsLoss) = (files, number, acceptsLoss);
        (_shard, _set) = (files.Store.State.DataOf(number), files.Current!.Sets[number]);
        (_reference, _output) = (_set.Retain(), new RunOutput(files, long.MaxValue, files.Format));
        (_revision, _end, _assumed) = (_shard.Cache.StoredRevision, [.. _set.HighestKey, 0], new(_shard.Items.Assumed ?? []));
    }

    /// <inheritdoc/>
    public byte[]? Question =>
        _asked is { Holes: var holes } ? RangeCopy.EncodeQuestion(_number, _revision, new KeyRange(holes[0].From, holes[^1].To)) : null;

    /// <inheritdoc/>
    public RepairResult? Result { get; private set; }

    /// <inheritdoc/>
    public IReadOnlyList<LostRange> Holes => _holes.ConvertAll(hole => new LostRange(_number, hole.From.ToArray(), hole.To.ToArray()));

    /// <inheritdoc/>
    public Action<CancellationToken> Step(IReadOnlyList<ReadOnlyMemory<byte>> answers)
    {
        // A clone for each step, because it keeps evicted items in memory.
        var reader = new RangeReader(_shard.Clone(), _set.Runs, _revision, _files.Engine.CopyBytes);
        return cancellationToken =>
        {
            if (_writer is null) BeginRun();
            if (_asked is { } asked) Fill(asked, answers);
            for (int i = 0; i < CopiesInStep && _asked is null && !_position.SequenceEqual(_end); i++)
            {
                cancellationToken.ThrowIfCancellationRequested();
                RangeCopy own = reader.Read(new KeyRange(_position, _end));
                if (own.Holes.Count > 0) _asked = own;
                else Write(own.Facts, own.End);
            }

            if (_position.SequenceEqual(_end)) Result = Finish();
        };
    }

    /// <inheritdoc/>
    public bool Complete()
    {
        if (_acceptsLoss && (_shard.Revision != _revision || _shard.Cache.Stored != _set)) return false;
        if (!_files.ReplaceRuns(_number, _set.Runs, _output.Durable[0], isWhole: true, _acceptsLoss ? _sums : null)) return false;
        if (_acceptsLoss)
        {
            _shard.KeySpace.AcceptLoss(_lostKeys, _sums.Keys, _sums.Bytes, _sums.Hash);
            _files.Store.RestartExports();
        }
        else
        {
            _files.Engine.Counters.Repairs.Add(1);
        }

        return true;
    }

    /// <inheritdoc/>
    public void DeclareLost(string text)
    {
        foreach (Run run in _set.Runs) run.Loss = run.Damage is null ? null : text;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _files.Repairs.OnEnded();
        _files.DeleteAside(_output.Dispose);
        _reference.Dispose();
    }

    private void BeginRun()
    {
        IDisk disk = _files.Engine.Runs.Disk;
        long needed = Math.Min(_set.EstimateLiveLength(), _set.Runs.Sum(static run => run.Info.Length));
        if (needed > disk.AvailableBytes) throw new DiskFullException($"'{disk.Path}' needs {needed:N0} free bytes for the new files.");
        (_writer = _output.Next(needed)).Begin(0, _set.Runs.Max(static run => run.Info.LastRevision));
    }

    /// <summary>Writes the own facts up to the end of the shortest copy. In holes the newest fact of all replicas counts.</summary>
    private void Fill(RangeCopy own, IReadOnlyList<ReadOnlyMemory<byte>> answers)
    {
        RangeCopy[] copies =
        [
            .. answers.Select(static answer => RangeCopy.Decode(answer.Span)).OfType<RangeCopy>()
                .Where(copy => copy.End.SequenceCompareTo(_position) > 0),
        ];
        byte[] end = copies.Append(own).Select(static copy => copy.End).Min(RangeCopy.KeyOrder)!;
        var window = new KeyRange(_position, end);
        var facts = new SortedDictionary<byte[], KeyFact>(RangeCopy.KeyOrder);
        var keys = Array.ConvertAll(copies, static copy => copy.Facts.ConvertAll(static fact => fact.Key));
        foreach (KeyFact fact in own.Facts.Where(fact => fact is not DoubtfulFact || !IsRemoved(fact))) facts[fact.Key] = fact;
        foreach (KeyFact fact in copies.SelectMany(static copy => copy.Facts).Where(fact => own.HasHoleAt(fact.Key) && !IsRemoved(fact)))
            facts[fact.Key] = RangeCopy.Newer(facts.GetValueOrDefault(fact.Key), fact);
        Write(facts.Values.Where(fact => window.Contains(fact.Key)), end);

        List<KeyRange> unread = Common(own.Holes, [window]);
        foreach (KeyRange hole in unread) RangeCopy.Append(_holes, hole, MostRanges);
        _lacksCopy |= copies.Aggregate(unread, static (left, copy) => Common(left, copy.Holes)).Count > 0;
        _asked = null;

        // The hole may have had the only mark that is left. The most advanced replica that can read the key's place decides.
        bool IsRemoved(KeyFact fact) =>
            Array.FindIndex(copies, copy => !copy.HasHoleAt(fact.Key)) is >= 0 and var i
            && copies[i].Revision > fact.Version && keys[i].BinarySearch(fact.Key, RangeCopy.KeyOrder) < 0;

        static List<KeyRange> Common(List<KeyRange> left, List<KeyRange> right) =>
            [.. left.SelectMany(one => right.Select(one.Intersect)).Where(static range => !range.IsEmpty)];
    }

    private void Write(IEnumerable<KeyFact> facts, byte[] end)
    {
        foreach (KeyFact fact in facts.Where(static fact => !fact.IsMark))
        {
            if (_acceptsLoss && IsLost(fact))
            {
                _lostKeys.Add(fact.Key);
            }
            else if (fact.Value is { } value)
            {
                _writer!.Add(fact.Key, value, fact.Version);
                UInt128 hash = StrongHash.OfItem(fact.Key, value, fact.Version);
                _sums = new ItemSums(_sums.Keys + 1, _sums.Bytes + fact.Key.Length + value.Length, _sums.Hash + hash);
            }
        }

        _position = end;
    }

    private bool IsLost(KeyFact fact) =>
        fact is { Value: null } or DoubtfulFact { IsOutdated: true } || ArchivedKeys.IsChunk(fact.Key)
        || (_assumed.Count > 0 && fact.Version <= _assumed.GetValueOrDefault(HeldKeys.HashOf(fact.Key)));

    private RepairResult Finish()
    {
        if (_sums != _set.Sums && !_acceptsLoss)
            return _lacksCopy ? RepairResult.NoCopy : _holes.Count > 0 ? RepairResult.Mismatch : RepairResult.Inconsistent;
        _writer!.End();
        _output.Commit();
        return RepairResult.Written;
    }
}
