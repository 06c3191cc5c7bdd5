namespace Quorleans.Chaos;

/// <summary>Each process increments a counter of its own. When a silo is evicted, the others record the value of its counter.</summary>
internal sealed class Evictions(Api api, Log log) : Workload("evictions", log)
{
    /// <summary>A counter when a witness had learned of its silo's eviction, and at the end.</summary>
    internal sealed record Pulse(string Silo, string Witness, long Seen, long Last);

    /// <inheritdoc/>
    public override bool HasClients => false;

    /// <summary>No counter may change after its silo was declared dead.</summary>
    public static IEnumerable<string> Check(IEnumerable<Pulse> pulses) =>
        from pulse in pulses
        where pulse.Last != pulse.Seen
        select $"{pulse.Silo} has written {pulse.Last - pulse.Seen} times after {pulse.Witness} had seen it dead";

    /// <inheritdoc/>
    public override Task StepAsync(int client) => throw new NotSupportedException();

    /// <inheritdoc/>
    public override async Task CheckAsync()
    {
        Pulse[] pulses = await api.AskAsync<Pulse[]>("/pulses");
        foreach (Pulse _ in pulses) Acknowledge();
        Report(Check(pulses));
    }
}
