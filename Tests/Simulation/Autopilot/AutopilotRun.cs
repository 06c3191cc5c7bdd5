using Quorleans.KeyValue.Autopilot;

namespace Quorleans.Simulation;

/// <summary>The parts of a run that the planners of all nodes share.</summary>
/// <param name="Cluster">The cluster.</param>
/// <param name="Settings">The planners' settings.</param>
/// <param name="Machines">The truth about the machines.</param>
/// <param name="Checker">Judges the steps.</param>
/// <param name="Zones">The number of zones; 0 if the nodes name none.</param>
internal sealed record AutopilotRun(ShardedCluster Cluster, PlannerSettings Settings, Machines Machines, AutopilotChecker Checker,
    int Zones)
{
    /// <summary>The replicated record.</summary>
    internal AutopilotRecord Record { get; set; } = AutopilotRecord.Empty;

    /// <summary>A node's zone. Neighbours share one, so the first nodes are badly placed.</summary>
    internal string ZoneOf(SimulatedNode node) => Zones == 0 ? "" : $"z{(node.Name[1] - '1') / 2 % Zones}";
}
