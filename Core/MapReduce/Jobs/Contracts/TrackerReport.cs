using System.ComponentModel;

namespace Quorleans.MapReduce.Jobs;

/// <summary>A tracker's heartbeat. It describes the tracker, its running attempts and the ended ones, and renews the leases of its attempts.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TrackerReport
{
    /// <summary>Raise it when a release plans jobs, or runs users' assemblies, in a way that the release before cannot.</summary>
    internal const int CurrentEngineVersion = 1;

    /// <summary>The node's name.</summary>
    public required string Tracker { get; init; }

    /// <summary>The tracker's incarnation. After a restart it has none of the earlier attempts and map outputs.</summary>
    public required string Incarnation { get; init; }

    /// <summary>The number of the heartbeat. The coordinator ignores one that arrives after a later one.</summary>
    public required long Sequence { get; init; }

    /// <summary>Its machine. Trackers on the same machine read each other's files.</summary>
    public required string Machine { get; init; }

    /// <summary>Its process. Trackers in the same process can leave map outputs in memory. Empty if unknown.</summary>
    public string Process { get; init; } = "";

    /// <summary>The address from which others fetch map outputs; empty if they cannot.</summary>
    public required string Endpoint { get; init; }

    /// <summary>The number of attempts that it can run at a time; 0 when it is about to stop.</summary>
    public required int Slots { get; init; }

    /// <summary>The version of its engine: 0 up to release 0.8, and 1 in 0.9.</summary>
    public int EngineVersion { get; init; }

    /// <summary>Attempts that run.</summary>
    public IReadOnlyList<AttemptProgress> Running { get; init; } = [];

    /// <summary>Ended attempts. They are reported until they are acknowledged.</summary>
    public IReadOnlyList<TaskOutcome> Ended { get; init; } = [];

    /// <summary>The jobs whose files it has.</summary>
    public IReadOnlyList<string> Jobs { get; init; } = [];
}

/// <summary>The progress of an attempt.</summary>
/// <param name="Key">The attempt.</param>
/// <param name="Bytes">Map: bytes of its split read. Reduce: bytes of output written.</param>
/// <param name="Records">Map: records mapped. Reduce: pairs reduced.</param>
/// <param name="Fraction">The estimated progress, from 0 to 1.</param>
/// <param name="Status">The last status of user code.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record AttemptProgress(AttemptKey Key, long Bytes, long Records, double Fraction, string Status);
