using System.ComponentModel;

namespace Quorleans.MapReduce.Tasks;

/// <summary>Options of a tracker.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TrackerOptions
{
    /// <summary>The node's name.</summary>
    public required string Node { get; init; }

    /// <summary>Its own folder, which it creates if necessary. It deletes map outputs of earlier starts.</summary>
    public required string Folder { get; init; }

    /// <summary>The name of the machine. Trackers on the same machine read each other's files.</summary>
    public required string Machine { get; init; }

    /// <summary>The slots for attempts, shared by all trackers of the process.</summary>
    public required SlotPool Slots { get; init; }

    /// <summary>The files that jobs may read, write and run.</summary>
    public AllowedPaths Allowed { get; init; } = AllowedPaths.Everything;

    /// <summary>The number of jobs whose logs are kept. Default: 20.</summary>
    public int KeptLogs { get; init; } = 20;

    /// <summary>The time without an answer after which the heartbeat is sent again. Default: 3 s.</summary>
    public TimeSpan HeartbeatTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>The pause after a failed heartbeat. Default: 250 ms.</summary>
    public TimeSpan PauseAfterFailure { get; init; } = TimeSpan.FromMilliseconds(250);
}
