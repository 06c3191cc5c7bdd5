using Microsoft.Extensions.DependencyInjection;

namespace Quorleans.Hosting;

/// <summary>Orleans' membership service, which also tells <see cref="BusySilos"/> of each call of <see cref="TryKill"/>.</summary>
/// <remarks>The table cannot distinguish such a call from a vote. Orleans repeats a vote that was dropped, but not this call.</remarks>
internal sealed class ExplicitEvictions(IClusterMembershipService orleans, BusySilos busy) : IClusterMembershipService
{
    public ClusterMembershipSnapshot CurrentSnapshot => orleans.CurrentSnapshot;

    public IAsyncEnumerable<ClusterMembershipSnapshot> MembershipUpdates => orleans.MembershipUpdates;

    /// <summary>Wraps the service that a silo has registered.</summary>
    public static void AddTo(IServiceCollection services)
    {
        ServiceDescriptor inner = services.Last(
            static service => service.ServiceType == typeof(IClusterMembershipService) && !service.IsKeyedService);
        services.Remove(inner);
        services.AddSingleton<IClusterMembershipService>(provider =>
        {
            object service = inner.ImplementationInstance
                ?? inner.ImplementationFactory?.Invoke(provider)
                ?? ActivatorUtilities.CreateInstance(provider, inner.ImplementationType!);
            return new ExplicitEvictions((IClusterMembershipService)service, provider.GetRequiredService<BusySilos>());
        });
    }

    public ValueTask Refresh(MembershipVersion minimumVersion = default, CancellationToken cancellationToken = default) =>
        orleans.Refresh(minimumVersion, cancellationToken);

    public Task<bool> TryKill(SiloAddress siloAddress)
    {
        busy.StopSparing(siloAddress);
        return orleans.TryKill(siloAddress);
    }
}
