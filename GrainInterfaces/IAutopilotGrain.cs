using Orleans.Concurrency;

namespace Quorleans.GrainInterfaces;

/// <summary>The autopilot on one node, whose name is the key. The planner runs on the leader of the group <c>members</c>.</summary>
[Alias("Quorleans.IAutopilotGrain")]
internal interface IAutopilotGrain : IGrainWithStringKey
{
    /// <summary>Returns the newest plan. If the planner does not run here, it surveys the cluster once and takes no step.</summary>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("Plan")]
    Task<AutopilotStatus> Plan();

    /// <summary>Pauses the autopilot, or switches it on.</summary>
    /// <param name="isOn">Whether it shall take steps.</param>
    /// <param name="forgetsManual">Whether it may change the manual placements that exist now.</param>
    /// <returns>Null, or the reason for a refusal.</returns>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("Switch")]
    Task<string?> Switch(bool isOn, bool forgetsManual);

    /// <summary>Sets the files of a damaged log aside, and begins with an empty one. Only the planner calls it.</summary>
    /// <param name="damage">The node's <see cref="NodeDetails.Damage"/>.</param>
    /// <returns>Null, or the reason for a failure.</returns>
    [AlwaysInterleave, ResponseTimeout(CallTimeout.Text), Alias("Clear")]
    Task<string?> Clear(Guid damage);
}

/// <summary>The state of the autopilot, as one node knows it. Each list has sentences for people.</summary>
[GenerateSerializer, Immutable, Alias("Quorleans.AutopilotStatus")]
internal sealed record AutopilotStatus
{
    /// <summary>The values of <see cref="State"/>.</summary>
    public const string On = "on", Paused = "paused", Off = "off";

    /// <summary>Whether it takes steps.</summary>
    [Id(0)] public required string State { get; init; }

    /// <summary>The reason why it takes none, and the remedy; otherwise null.</summary>
    [Id(1)] public string? Detail { get; init; }

    /// <summary>The node that has made the plan; null if this node has none, and the lists are then empty.</summary>
    [Id(2)] public string? Planner { get; init; }

    /// <summary>The next steps with their reasons.</summary>
    [Id(3)] public string[] Steps { get; init; } = [];

    /// <summary>The steps that are due later.</summary>
    [Id(4)] public string[] Waits { get; init; } = [];

    /// <summary>The shortcomings that no step can end.</summary>
    [Id(5)] public string[] Warnings { get; init; } = [];

    /// <summary>The last steps of this planner with their times, oldest first.</summary>
    [Id(6)] public string[] Recent { get; init; } = [];

    /// <summary>The manual placements that it does not undo.</summary>
    [Id(7)] public string[] Manual { get; init; } = [];

    /// <summary>The names of dead nodes that host nothing, and that no alarm waits for.</summary>
    [Id(8)] public string[] Departed { get; init; } = [];

    /// <summary>The groups whose majority is still on the last two nodes. A scale-down would stop those nodes.</summary>
    [Id(9)] public string[] Exposed { get; init; } = [];

    /// <summary>The replicas that the autopilot rebuilds after damage, each as <c>GROUP/NODE</c>. Every node knows them.</summary>
    [Id(10)] public string[] Rebuilding { get; init; } = [];

    /// <summary>The id with which this node's process asks to stop; null if it does not.</summary>
    [Id(11)] public string? StopRequest { get; init; }

    /// <summary>The reasons why nodes wait to stop, each beginning with the node's name; null from earlier programs.</summary>
    [Id(12)] public string[]? HeldStops { get; init; }

    /// <summary>Whether the application of this node's process is still starting.</summary>
    [Id(13)] public bool IsStarting { get; init; }

    /// <summary>The disks that no move can relieve, and the space that they lack; otherwise null.</summary>
    [Id(14)] public string? MissingSpace { get; init; }
}
