namespace Quorleans.Benchmarks.Application;

/// <summary>The slices of one store in one row, and what an operation has cost in them.</summary>
internal sealed class Account(Contender contender)
{
    private readonly List<Slice> _slices = [];
    private readonly List<double> _cpu = [];
    private double _cpuSeconds, _relaySeconds, _networkBytes, _diskBytes;

    public string Name => contender.Name;

    public double[] Rates => [.. _slices.Select(static slice => slice.Rate)];

    public double[] P99Milliseconds => [.. _slices.Select(static slice => slice.P99Milliseconds)];

    /// <summary>For each slice, the microseconds of CPU time for an operation.</summary>
    public double[] Cpu => [.. _cpu];

    // With a relay, each byte crosses the loopback twice.
    public double NetworkKilobytes => _networkBytes / (contender.Relay is null ? 1 : 2) / Operations / 1000;

    public double DiskKilobytes => _diskBytes / Operations / 1000;

    private double Operations => _slices.Sum(static slice => slice.Operations);

    public async Task RunAsync(TimeSpan time)
    {
        _diskBytes -= await Usage.DiskBytesAsync();
        double before = _cpuSeconds;
        Count(-1);
        _slices.Add(await contender.RunAsync(time));
        Count(1);
        _cpu.Add(1e6 * (_cpuSeconds - before) / _slices[^1].Operations);
        _diskBytes += await Usage.DiskBytesAsync();
    }

    /// <inheritdoc/>
    public override string ToString()
    {
        string p99 = Mark.Text(Percentiles.Of(P99Milliseconds, 50), "ms");
        string relay = contender.Relay is null ? "" : $" and {Microseconds(_relaySeconds)} in the relay";
        long? compiled = _slices.Sum(static slice => slice.Compiled);
        string jit = compiled > 0 ? $"; {compiled} methods compiled" : "";
        return $"{Name}: p99 {p99}; for an operation: CPU {Microseconds(_cpuSeconds)}{relay}, "
            + $"network {Mark.Text(NetworkKilobytes, "kB")}, disks {Mark.Text(DiskKilobytes, "kB")}{jit}";
    }

    private string Microseconds(double seconds) => Mark.Text(1e6 * seconds / Operations, "µs");

    private void Count(int sign)
    {
        _cpuSeconds += sign * Usage.CpuSeconds(contender.ProcessIds);
        if (contender.Relay is { } relay) _relaySeconds += sign * Usage.CpuSeconds(relay.ProcessIds);
        _networkBytes += sign * Usage.NetworkBytes();
    }
}
