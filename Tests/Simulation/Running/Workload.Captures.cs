using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using History = Quorleans.Linearizability;

namespace Quorleans.Simulation;

/// <summary>Captures in the history. All reads of a capture are one transaction, which takes effect while the capture is opened.</summary>
internal sealed partial class Workload
{
    private readonly List<ClerkOperation> _otherWrites = [];
    private long _otherWritesUs;

    /// <summary>The captures that other clients have opened.</summary>
    internal List<ObservedCapture> Captures { get; } = [];

    /// <summary>The keys that callers put and append to.</summary>
    internal IEnumerable<string> Keys => Enumerable.Range(0, _swarm.Keys).Select(NameOf);

    /// <summary>Writes keys that nobody reads. Each write changes the version that its shard gives to the next one.</summary>
    internal void WriteOtherKeys(SimulationRandom random)
    {
        // Some seeds admit few writes at a time, so these must not pile up. Those of a dead client never end.
        if (_stopped || (_otherWrites.Exists(static put => !put.IsDone) && _world.NowUs < _otherWritesUs + 5_000_000)) return;
        _otherWrites.Clear();
        _otherWritesUs = _world.NowUs;
        SimulatedClerk clerk = random.Of(_clerks);
        for (int i = 0; i < 4; i++)
        {
            _otherWrites.Add(new ClerkOperation(OperationKind.Put, Encoding.ASCII.GetBytes($"other{random.Below(16)}"), new byte[1]));
            clerk.Submit(_otherWrites[i], static _ => { });
        }
    }

    /// <summary>Checks that each captured value has the version that callers were told for it, and that no other value has it.</summary>
    internal void CheckCapturedVersions(Action<string, string> fail)
    {
        HashSet<(string Key, string Token, long Version)> told = [];
        foreach ((Call call, long end) in _done)
            if (end >= 0 && call.Operation.Error is null) told.UnionWith(VersionsOf(call.Operation));
        ILookup<(string, string), long> versions = told.ToLookup(static fact => (fact.Key, fact.Token), static fact => fact.Version);
        ILookup<(string, long), string> tokens = told.ToLookup(static fact => (fact.Key, fact.Version), static fact => fact.Token);
        foreach ((string key, string? value, long version) in
            Captures.Where(static capture => capture.HasVersions).SelectMany(static capture => capture.Reads))
        {
            if (value is null || LastTokenOf(value) is not { } token) continue;
            if (versions.Contains((key, token))) _marks.Reached("capture: a version that a caller knows");
            foreach (long other in versions[(key, token)].Where(other => other != version))
                fail("a capture has the versions of the writes", $"{key} = {value} was captured at {version}, and written at {other}");
            foreach (string other in tokens[(key, version)].Where(other => other != token))
                fail("a capture has the versions of the writes", $"{key} = {value} was captured at {version}, the version of {other}");
        }
    }

    private IEnumerable<History.Operation> CapturedReads()
    {
        foreach (ObservedCapture capture in Captures.Where(static capture => capture.Reads.Count > 0))
        {
            History.TransactionStep[] reads =
                [.. capture.Reads.Select(static read => new History.TransactionStep(History.OperationKind.Get, read.Key, "", read.Value))];
            (long callNs, long returnNs) = (capture.CallUs * 1_000, capture.ReturnUs * 1_000);
            yield return new History.Operation(
                ++_lastClient, History.OperationKind.Txn, reads[0].Key, "", null, null, true, callNs, returnNs)
            {
                Transaction = new History.Transaction([], reads, []),
            };
        }
    }

    /// <summary>The versions in an operation's result, each with the token of the write that has made it.</summary>
    private static List<(string Key, string Token, long Version)> VersionsOf(ClerkOperation operation)
    {
        List<(string, string, long)> facts = [];
        if (operation is not { Transaction: { } sent, ResultTransaction: { } result })
        {
            Add(operation.Kind, operation.Key, operation.IsRead ? operation.ResultValue : operation.Value, operation.ResultVersion);
            return facts;
        }

        ReadOnlySpan<TransactionStep> steps = result.Succeeded ? sent.ThenSteps : sent.ElseSteps;
        for (int i = 0; i < steps.Length; i++)
        {
            TxnStepResult step = result.Steps[i];
            Add(step.Kind, step.Key, step.Kind == OperationKind.Get ? step.Value : steps[i].Value, step.Version);
        }

        return facts;

        void Add(OperationKind kind, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, long version)
        {
            if (version == 0 || kind is not (OperationKind.Get or OperationKind.Put or OperationKind.Append)) return;
            if (LastTokenOf(Encoding.ASCII.GetString(value.Span)) is { } token)
                facts.Add((Encoding.ASCII.GetString(key.Span), token, version));
        }
    }

    // Each write ends the value with a unique token, such as "17;".
    private static string? LastTokenOf(string value) => value.EndsWith(';') ? value[(value[..^1].LastIndexOf(';') + 1)..] : null;
}
