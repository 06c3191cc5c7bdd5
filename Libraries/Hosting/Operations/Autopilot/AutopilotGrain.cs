using Quorleans.GrainInterfaces;
using Quorleans.Grains.Placement;

namespace Quorleans.Hosting;

/// <summary>
/// The address of a node's <see cref="AutopilotService"/>. It has no state, and its work runs outside of Orleans' schedulers.
/// </summary>
[NodePlacement, GrainType("quorleans.autopilot")]
internal sealed class AutopilotGrain(AutopilotService autopilot, NodeHost host, SiloLocator silos, ILocalSiloDetails silo)
    : NodeBoundGrain(silos, silo), IAutopilotGrain
{
    private const string NoTable = "This silo does not keep the membership table, which the autopilot needs.";

    /// <inheritdoc/>
    public Task<AutopilotStatus> Plan() => host.Plan.HasTable
        ? Task.Run(autopilot.PlanAsync)
        : Task.FromResult(new AutopilotStatus { State = AutopilotStatus.Off, Detail = NoTable });

    /// <inheritdoc/>
    public Task<string?> Switch(bool isOn, bool forgetsManual) =>
        host.Plan.HasTable ? Task.Run(() => autopilot.SwitchAsync(isOn, forgetsManual)) : Task.FromResult<string?>(NoTable);

    /// <inheritdoc/>
    public Task<string?> Clear(Guid damage) =>
        Task.Run(() => host.Plan.HasTable ? autopilot.ClearAsync(damage) : host.ClearAsync(damage));
}
