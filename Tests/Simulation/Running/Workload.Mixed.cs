using Quorleans.Clerk;

namespace Quorleans.Simulation;

/// <summary>Callers with operations of every kind. <see cref="SerialOrder"/> checks them, so they are not in the history.</summary>
internal sealed partial class Workload
{
    private const int MixedCallers = 4;

    private (SerialOrder Order, MixedOperations Operations) _mixed;

    /// <summary>How many times too fast a clock may run: it then measures three seconds in one.</summary>
    internal long FastestClock => _swarm.Faults.Any(static fault => fault.Name == "clock drift") ? 3 : 1;

    /// <summary>Adds the callers, before the start.</summary>
    internal void AddMixed(SerialOrder order)
    {
        _mixed = (order, new MixedOperations(order.Keys, _random.Fork()));
        long thinkUs = _random.Of([10_000L, 40_000, 100_000]);
        for (int i = 0; i < MixedCallers; i++)
            _callers.Add(new Caller(i % _clerks.Count) { Client = ++_lastClient, MixedThinkUs = thinkUs });
    }

    private void Mix(Caller caller)
    {
        ClerkOperation operation = _mixed.Operations.Next(caller.Known);
        SerialCall serial = _mixed.Order.Begin(operation, _clerks[caller.Clerk].Client);
        Call call = new(caller.Client, SerialState.Text(operation.Key), operation, null, _world.NowUs) { Serial = serial };
        Submit(caller, call, _world.Trace is null || operation.Scan is not null ? "" : serial.ToString());
    }
}
