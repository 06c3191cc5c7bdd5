namespace Quorleans.KeyValue.Store;

internal sealed partial class Shard
{
    /// <summary>Builds a shard from a snapshot's content, in order, and validates it.</summary>
    /// <param name="id">The shard.</param>
    /// <param name="revision">Its revision counter.</param>
    public sealed class Loader(ShardId id, long revision)
    {
        private readonly CowTree<Item>.Builder _data = new(ItemPages.Tidy);
        private readonly SessionTable _sessions = new();
        private ClientId _client;
        private long _bytes, _valueBytes, _bodyBytes;
        private int _keys, _results, _fences;
        private UInt128 _digest;

        /// <summary>Adds a key with its value.</summary>
        /// <returns>The error, or null.</returns>
        public string? AddItem(byte[] key, byte[] value, long version)
        {
            if (version < 1 || version > revision) return $"version {version} is not from 1 to the revision {revision}";
            if (!_data.TryAdd(key, new Item { Buffer = value, Length = value.Length, Version = version })) return "keys are out of order";
            (_keys, _bytes, _valueBytes) = (_keys + 1, _bytes + key.Length + value.Length, _valueBytes + value.Length);
            _digest += StrongHash.OfItem(key, value, version);
            return null;
        }

        /// <summary>Sets the sums of the items on disk, instead of adding the items.</summary>
        public void SetItems(int keys, long bytes, UInt128 digest) => (_keys, _bytes, _digest) = (keys, bytes, digest);

        /// <summary>Adds a session. Its results must follow.</summary>
        /// <returns>The error, or null.</returns>
        public string? AddSession(ClientId client, long floor, long latestDeadlineMs)
        {
            if (client <= _client) return "sessions are out of order";
            _client = client;
            ref Session session = ref _sessions.GetOrAdd(client, out _);
            session = new Session(floor, latestDeadlineMs);
            if (floor == Session.FenceFloor) _fences++;
            _digest += session.Hash(client);
            return null;
        }

        /// <summary>Adds a result to the last session.</summary>
        /// <returns>The error, or null.</returns>
        public string? AddResult(in CachedResult result)
        {
            ref Session session = ref _sessions.FindForUpdate(_client);
            long last = session.Count == 0 ? session.Floor : session.Results[^1].Sequence;
            if (result.Sequence <= last) return "a session's results are out of order";
            if (result.DeadlineMs > session.LatestDeadlineMs) return "a result's deadline is later than its session's latest";
            session.Add(_sessions.Owner, result);
            _digest += StrongHash.OfResult(_client, result);
            _results++;
            _bodyBytes += result.BodyBytes;
            return null;
        }

        /// <summary>Returns the shard.</summary>
        public Shard Build() => new(id, _data.Build(), _sessions)
        {
            Revision = revision, _removedAt = revision, Bytes = _bytes, Digest = _digest, Results = _results, _bodyBytes = _bodyBytes,
            Keys = _keys, _valueBytes = _valueBytes, Fences = _fences,
        };
    }
}
