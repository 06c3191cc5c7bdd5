using System.Globalization;
using System.Text;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using History = Quorleans.Linearizability;

namespace Quorleans.Simulation;

/// <summary>Operations on values: a number, a slot that at most one client has at a time, and a text with a limit. Some run alone, some in a transaction.</summary>
internal sealed partial class Workload
{
    private const int LimitBytes = 40;

    // The more often a choice stands here, the more often it is made. An operation that is only in the table of operations is chosen, too.
    private static readonly (string Key, OperationKind Kind)[] Common =
    [
        ("count", OperationKind.Increment), ("count", OperationKind.Increment), ("count", OperationKind.Increment), ("count", OperationKind.Increment), ("count", OperationKind.Get),
        ("slot", OperationKind.PutIfAbsent), ("slot", OperationKind.PutIfAbsent), ("slot", OperationKind.GetAndDelete), ("slot", OperationKind.Get),
        ("text", OperationKind.AppendLimited), ("text", OperationKind.AppendLimited), ("text", OperationKind.GetAndDelete),
    ];

    private static readonly (string Key, OperationKind Kind)[] Choices =
    [
        .. Common,
        .. from info in OperationTable.All
           where info is { IsStep: true, Examples.Count: > 0 } && !Common.Any(choice => choice.Kind == info.Kind)
           select (info.Value is null ? "count" : "text", info.Kind),
    ];

    // Each expiring key is put once, so that its history is small. They share two shards, as the keys of an application do: a shard counts time for all its keys together.
    private readonly List<(string Key, string Token, long CallUs, long TimeToLiveUs)> _expiring = [];

    /// <summary>The longest time to live of a key.</summary>
    internal const long LongestLifeUs = 4_000_000;

    private void Compute(Caller caller)
    {
        int dice = _random.Below(6);
        if (dice < 2)
        {
            if (dice == 0) LetExpire(caller);
            else UseLease(caller);
            return;
        }

        string token = string.Create(CultureInfo.InvariantCulture, $"{++_lastToken};");
        (string key, OperationKind kind) = Choices[_random.Below(Choices.Length)];
        OperationInfo info = OperationTable.Of(kind);
        TransactionStep step = new(kind, Encoding.ASCII.GetBytes(key), info.Value is null ? default : Encoding.ASCII.GetBytes(token))
        {
            Number = info.Number is null ? 0 : info.Value is null ? _random.Between(-20, 1_000) : LimitBytes,
        };
        bool isRead = step.Kind == OperationKind.Get;
        ClerkOperation operation = !isRead && _random.OneIn(3) ? new ClerkOperation(Txn.Of(step, Do.Get(key))) : new ClerkOperation(step);
        Call call = new(caller.Client, key, operation, null, _world.NowUs)
        {
            Transaction = isRead ? null : new History.Transaction([], Steps(operation.Transaction is { } sent ? sent.ThenSteps : [step], null), []),
        };
        Submit(caller, call, isRead ? "" : token);
    }

    private void LetExpire(Caller caller)
    {
        bool isRead = _expiring.Count > 0 && _random.Below(10) < 7;
        string token = string.Create(CultureInfo.InvariantCulture, $"{++_lastToken};");
        string key = isRead ? _expiring[Math.Max(0, _expiring.Count - 1 - _random.Below(4))].Key : string.Create(CultureInfo.InvariantCulture, $"{{e{_lastToken % 2}}}expiring{_lastToken}");
        long timeToLiveUs = _random.Between(20, LongestLifeUs / 1000) * 1000;
        TransactionStep step = isRead ? Do.Get(key) : Do.Put(key, token, TimeSpan.FromMicroseconds(timeToLiveUs));
        if (!isRead) _expiring.Add((key, token, _world.NowUs, timeToLiveUs));
        Submit(caller, new Call(caller.Client, key, new ClerkOperation(step), null, _world.NowUs), isRead ? "" : token);
    }

    /// <summary>
    /// The end of each expiring key, as an operation of its own: it removes the value, if it is still there, at any time from the key's time to live after the put's call. So the checker
    /// finds a key that ends early.
    /// </summary>
    private IEnumerable<History.Operation> Ends()
    {
        long fastest = FastestClock;
        foreach ((string key, string token, long callUs, long timeToLiveUs) in _expiring)
        {
            yield return EndOf(key, token, callUs + (timeToLiveUs / fastest));
        }

        foreach (History.Operation end in EndsOfLeases(fastest)) yield return end;
    }

    private History.Operation EndOf(string key, string token, long earliestUs) => new(++_lastClient, History.OperationKind.Txn, key, "", null, null, null, earliestUs * 1_000, earliestUs * 1_000)
    {
        Transaction = new History.Transaction([new History.TransactionCompare(key, token)], [new History.TransactionStep(History.OperationKind.Delete, key, "", null)], []),
    };
}
