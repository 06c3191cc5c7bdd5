using Quorleans.Linearizability;
using static System.Text.Encoding;

namespace Quorleans.KeyValue.Tests;

/// <summary>
/// The simplest possible store: strings, dictionaries, and sessions that are never deleted. The effects of operations are those of the checker (<see cref="OperationModels"/>). If the real one may have deleted a session or result (its
/// deadline has been over for the retention time), the model allows both answers.
/// </summary>
internal sealed class ModelStore(ShardFunction shardFunction, KeyValueLimits limits)
{
    private readonly Dictionary<(int Client, ShardId Shard), (long Floor, Dictionary<long, string> Done)> _sessions = [];
    private readonly Dictionary<(int Client, ShardId Shard), long> _latestDeadlines = [];
    private readonly Dictionary<ShardId, long> _revisions = [];

    private Dictionary<string, (long End, long Lease)> _ends = [];
    private Dictionary<(ShardId Shard, long Lease), (long End, long TimeToLive)> _leases = [];
    private long _now;

    public SortedDictionary<string, (string Value, long Version)> Data { get; } = new(StringComparer.Ordinal);

    /// <summary>How many operations were executed.</summary>
    public int Executed { get; private set; }

    /// <summary>Time passes: removes the keys whose time is over.</summary>
    public void Pass(long now)
    {
        foreach ((string key, (long end, long lease)) in _ends.ToArray())
        {
            ShardId shard = shardFunction.Of(UTF8.GetBytes(key));
            if ((lease == 0 ? end : _leases[(shard, lease)].End) <= now) Remove(key, shard);
        }

        foreach (var lease in _leases.ToArray())
            if (lease.Value.End <= now) _leases.Remove(lease.Key);
    }

    /// <summary>Applies one operation.</summary>
    /// <param name="client">The sender.</param>
    /// <param name="operation">The operation.</param>
    /// <param name="now">The log time.</param>
    /// <param name="answered">
    /// The store's answer. It shows whether the store has deleted an expired session. An operation that its client gave up, and that was
    /// never executed, may then still be executed before its own deadline, as its unknown outcome allows.
    /// </param>
    /// <returns>The allowed answers, as <see cref="Transactions.Render(OperationResult, OperationKind)"/> writes them.</returns>
    public string[] Apply(int client, WriteOperation operation, long now, OperationStatus answered)
    {
        ShardId shard = shardFunction.Of(operation.Key.Span);
        if (!_sessions.TryGetValue((client, shard), out var session)) session = (0, []);
        bool forgotten = operation.DeadlineMs != 0 && now > operation.DeadlineMs + limits.ResultRetentionMs;
        bool late = operation.DeadlineMs != 0 && now > operation.DeadlineMs;
        bool done = session.Done.TryGetValue(operation.Sequence, out string? before);
        bool isOver = _latestDeadlines.TryGetValue((client, shard), out long latest) && latest < now - limits.ResultRetentionMs;
        if (operation.Sequence <= session.Floor && !done && !late && isOver && answered != OperationStatus.Stale)
        {
            session = (0, []);
            _latestDeadlines.Remove((client, shard));
        }

        if (operation.Sequence <= session.Floor)
        {
            // When the real session is gone, its floor is too: then the deadline answers, truthfully.
            return late && !done ? ["Stale", "DeadlinePassed"] : ["Stale"];
        }

        // Refused operations open no session, so their floors count only where there is one.
        if (session.Done.Count > 0) _sessions[(client, shard)] = (Math.Max(session.Floor, operation.Floor), session.Done);
        if (done) return forgotten ? [before!, "Stale"] : [before!];
        if (forgotten) return ["Stale"];
        if (late) return ["DeadlinePassed"];

        _now = now;
        string result = operation.Kind == OperationKind.Transaction
            ? Run(operation.Value.Span, shard)
            : Line(Execute(operation.Kind, UTF8.GetString(operation.Key.Span), UTF8.GetString(operation.Value.Span), operation.Number, shard));
        session.Done[operation.Sequence] = result;
        long deadline = operation.DeadlineMs == 0 ? long.MaxValue : operation.DeadlineMs;
        _latestDeadlines[(client, shard)] = Math.Max(deadline, _latestDeadlines.GetValueOrDefault((client, shard)));
        _sessions[(client, shard)] = (Math.Max(session.Floor, operation.Floor), session.Done);
        Executed++;
        return [result];
    }

    private static string Line((OperationStatus Status, long Version, string? Value) result) => Transactions.RenderStep(result.Status, result.Version, result.Value);

    /// <summary>Tries the branch on a copy, and keeps it if nothing failed.</summary>
    private string Run(ReadOnlySpan<byte> body, ShardId shard)
    {
        var reader = new TransactionReader(body);
        bool holds = true;
        for (int i = reader.Count(); i > 0; i--)
        {
            reader.ReadCompare(out TransactionCompareView compare);
            Data.TryGetValue(UTF8.GetString(compare.Key), out (string Value, long Version) item);
            holds &= compare.Target == CompareTarget.Version ? Holds(compare.Operator, item.Version.CompareTo(compare.Version))
                : item.Value is not null && Holds(compare.Operator, string.CompareOrdinal(item.Value, UTF8.GetString(compare.Value)));
        }

        if (!holds) for (int i = reader.Count(); i > 0; i--) reader.ReadStep(out _);
        (string Key, (string, long) Item)[] before = [.. Data.Select(pair => (pair.Key, pair.Value))];
        var (ends, leases) = (new Dictionary<string, (long, long)>(_ends), new Dictionary<(ShardId, long), (long, long)>(_leases));
        long revision = _revisions.GetValueOrDefault(shard), read = 0;
        string line = holds ? "Ok:" : "CompareFailed:", failure = "";
        for (int i = reader.Count(); i > 0; i--)
        {
            reader.ReadStep(out OperationView step);
            string key = UTF8.GetString(step.Key);
            if (step.Kind == OperationKind.Get)
            {
                bool found = Data.TryGetValue(key, out (string Value, long Version) item);
                read += found ? item.Value.Length : 0;
                line += " " + (found ? Transactions.RenderStep(OperationStatus.Ok, item.Version, item.Value) : "NotFound");
                continue;
            }

            (OperationStatus Status, long Version, string? Value) result = Execute(step.Kind, key, UTF8.GetString(step.Value), step.Number, shard);
            if (result.Status == OperationStatus.ValueTooLarge) failure = "ValueTooLarge";
            else if (failure.Length == 0 && result.Status is OperationStatus.NotANumber or OperationStatus.Overflow or OperationStatus.LeaseNotFound) failure = $"{result.Status}";
            read += result.Value?.Length ?? 0;
            line += " " + Line(result);
        }

        if (failure.Length == 0 && read > limits.MaxTransactionResultBytes) failure = "ResultTooLarge";
        if (failure.Length == 0) return line;
        Data.Clear();
        foreach ((string key, (string, long) item) in before) Data[key] = item;
        _revisions[shard] = revision;
        (_ends, _leases) = (ends, leases);
        return failure;
    }

    private static bool Holds(CompareOperator @operator, int order) => @operator switch
    {
        CompareOperator.Equal => order == 0, CompareOperator.NotEqual => order != 0, CompareOperator.Less => order < 0, _ => order > 0,
    };

    private (OperationStatus, long, string?) Execute(OperationKind kind, string key, string value, long number, ShardId shard)
    {
        Data.TryGetValue(key, out (string Value, long Version) old);
        switch (kind)
        {
            case OperationKind.PutExpiring:
                var expiring = Set(value);
                _ends[key] = (_now + number + Store.ExpiryTable.TickMs, 0);
                return expiring;
            case OperationKind.PutLeased:
                if (!_leases.ContainsKey((shard, number))) return (OperationStatus.LeaseNotFound, 0, null);
                var leased = Set(value);
                _ends[key] = (0, number);
                return leased;
            case OperationKind.GrantLease:
                long time = BitConverter.ToInt64(UTF8.GetBytes(value));
                _leases[(shard, number)] = (_now + time + Store.ExpiryTable.TickMs, time);
                return (OperationStatus.Ok, 0, null);
            case OperationKind.RenewLease:
                if (!_leases.TryGetValue((shard, number), out (long End, long TimeToLive) lease)) return (OperationStatus.NotFound, 0, null);
                _leases[(shard, number)] = (_now + lease.TimeToLive + Store.ExpiryTable.TickMs, lease.TimeToLive);
                return (OperationStatus.Ok, 0, null);
            case OperationKind.RevokeLease:
                if (!_leases.Remove((shard, number))) return (OperationStatus.NotFound, 0, null);
                foreach (string gone in _ends.Where(end => end.Value.Lease == number && shardFunction.Of(UTF8.GetBytes(end.Key)) == shard).Select(end => end.Key).ToArray()) Remove(gone, shard);
                return (OperationStatus.Ok, 0, null);
            case OperationKind.CompareAndSet:
                return number == old.Version ? Set(value) : (OperationStatus.CompareFailed, old.Version, null);
            default:
                return Take(OperationModels.Execute(ModelOf(kind), old.Value, value, number));
        }

        (OperationStatus, long, string?) Take(in Effect effect)
        {
            if (effect.Status == EffectStatus.NotFound) return (OperationStatus.NotFound, 0, null);
            if (effect.Status != EffectStatus.Ok) return (Enum.Parse<OperationStatus>($"{effect.Status}"), old.Version, null);
            if (effect.Next is not { } next)
            {
                Remove(key, shard);
                return (OperationStatus.Ok, OperationTable.Of(kind).ReturnsVersion ? old.Version : 0, effect.Output);
            }

            if (next.Length > limits.MaxValueBytes) return (OperationStatus.ValueTooLarge, old.Version, null);
            return (OperationStatus.Ok, Set(next, effect.KeepsExpiry).Item2, effect.Output);
        }

        (OperationStatus, long, string?) Set(string next, bool keepsEnd = false)
        {
            if (!keepsEnd) _ends.Remove(key);
            long version = NextRevision(shard);
            Data[key] = (next, version);
            return (OperationStatus.Ok, version, null);
        }
    }

    private static Linearizability.OperationKind ModelOf(OperationKind kind) =>
        OperationModels.Find(OperationTable.Of(kind).Name)
        ?? throw new NotSupportedException($"There is no model of {kind}: add it to Core/Linearizability/OperationModels.cs.");

    private bool Remove(string key, ShardId shard)
    {
        if (!Data.Remove(key)) return false;
        _ends.Remove(key);
        NextRevision(shard);
        return true;
    }

    private long NextRevision(ShardId shard) => _revisions[shard] = _revisions.GetValueOrDefault(shard) + 1;
}
