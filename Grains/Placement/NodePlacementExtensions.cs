using System.ComponentModel;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime.Hosting;

namespace Quorleans.Grains.Placement;

/// <summary>Registers <see cref="NodePlacement"/> with a silo.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NodePlacementExtensions
{
    /// <summary>
    /// Adds the placement of grains with <see cref="NodePlacementAttribute"/>. Each silo must have the name of its node, unless
    /// <see cref="SiloNodes"/> is registered, which maps silos to nodes.
    /// </summary>
    /// <param name="silo">The silo's builder.</param>
    /// <returns>The same builder.</returns>
    public static ISiloBuilder AddNodePlacement(this ISiloBuilder silo)
    {
        ArgumentNullException.ThrowIfNull(silo);
        silo.Services.AddSingleton(static services => new SiloLocator(services.GetService<SiloNodes>()));
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, LocatorLifetime>();
        silo.Services.AddPlacementDirector<NodePlacement, NodePlacementDirector>();
        silo.Services.AddSingleton<PlacementName>();
        silo.Services.AddKeyedSingleton<PlacementStrategy>(PlacementName.OfFirstRelease, NodePlacement.Instance);
        return silo.AddGrainDirectory(NodeGrainDirectory.Name, static (_, _) => new NodeGrainDirectory());
    }

    /// <summary>Lets the locator find silos while this silo can send calls.</summary>
    private sealed class LocatorLifetime(SiloLocator silos, IServiceProvider services) : ILifecycleParticipant<ISiloLifecycle>
    {
        public void Participate(ISiloLifecycle lifecycle)
        {
            lifecycle.Subscribe(nameof(SiloLocator), ServiceLifecycleStage.RuntimeGrainServices - 1, _ =>
            {
                silos.Begin(services.GetRequiredService<IClusterMembershipService>());
                return Task.CompletedTask;
            });
            // Grains have made their last writes by this stage. Orleans' placement stops in a later one.
            lifecycle.Subscribe(nameof(SiloLocator), ServiceLifecycleStage.RuntimeServices - 1, static _ => Task.CompletedTask, _ =>
            {
                silos.End();
                return Task.CompletedTask;
            });
        }
    }
}
