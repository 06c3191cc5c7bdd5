namespace Quorleans.Simulation;

/// <summary>A capture that was opened, and the results of its reads.</summary>
/// <param name="CallUs">The time at which the client began to hold the groups.</param>
/// <param name="ReturnUs">The time at which the capture was open.</param>
internal sealed record ObservedCapture(long CallUs, long ReturnUs)
{
    /// <summary>The distinct results of its reads. A key without a value has null and version 0.</summary>
    internal List<(string Key, string? Value, long Version)> Reads { get; } = [];

    /// <summary>Whether the versions are those of the writes.</summary>
    internal bool HasVersions { get; init; } = true;
}
