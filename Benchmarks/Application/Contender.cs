using Quorleans.Benchmarks.Peers.Servers;

namespace Quorleans.Benchmarks.Application;

/// <summary>A running store with the load of one row.</summary>
/// <param name="Name">Its name in the table.</param>
/// <param name="ProcessIds">The processes of its servers and its callers.</param>
/// <param name="RunAsync">Runs the load for a time.</param>
/// <param name="Relay">The relay that its connections pass, if there is one.</param>
internal sealed record Contender(string Name, int[] ProcessIds, Func<TimeSpan, Task<Slice>> RunAsync, IPeerServers? Relay = null);

/// <summary>The result of one turn.</summary>
/// <param name="Operations">The number of answered operations.</param>
/// <param name="Seconds">Their time.</param>
/// <param name="P99Milliseconds">The 99th percentile of their latency.</param>
/// <param name="Compiled">The number of methods compiled since the last turn, in the busiest process; null if unknown.</param>
internal sealed record Slice(double Operations, double Seconds, double P99Milliseconds, long? Compiled = null)
{
    // A process that warms up compiles some hundred methods a second.
    private const int QuietMethodsPerSecond = 10, BusyMethodsPerSecond = 50;

    public double Rate => Operations / Seconds;

    public bool IsQuiet => Compiled < QuietMethodsPerSecond * Seconds;

    public bool IsCompiling => Compiled > BusyMethodsPerSecond * Seconds;
}
