using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Runtime.Placement;
using Quorleans.KeyValue;
using Quorleans.Providers.Streams.Subscribers;

namespace Quorleans.Hosting;

/// <summary>
/// Lets grains with <see cref="DataPlacement"/> follow their leader. Orleans reports each grain that is in use every five seconds, so
/// calls cost nothing more, and idle grains stay where they are.
/// </summary>
/// <param name="services">The silo's services. Most of them depend on the working set, which creates this class.</param>
internal sealed class GrainMover(IServiceProvider services) : IActivationWorkingSetObserver
{
    private const int MovesPerPeriod = 250;
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(5), LongestSettling = TimeSpan.FromMinutes(2);
    private readonly Lock _lock = new();

    // The silos to which the grains of a class may move, for one period.
    private readonly ConcurrentDictionary<GrainType, SiloAddress[]> _targets = [];
    private TimeSpan _periodEnd, _silosSince;
    private MembershipVersion _silos;
    private int _moves;

    private ShardLeaders Leaders => field ??= services.GetRequiredService<ShardLeaders>();

    private IClusterMembershipService Membership => field ??= services.GetRequiredService<IClusterMembershipService>();

    private SiloPlan? Plan => field ??= services.GetService<SiloPlan>();

    // After a restart, the autopilot gives a node a leadership again within this time.
    private TimeSpan Settling => Plan?.Autopilot.TimeUntilDead * 2 is { } time && time < LongestSettling ? time : LongestSettling;

    /// <inheritdoc/>
    public void OnActive(IActivationWorkingSetMember member)
    {
        if (member is not IGrainContext { Address.SiloAddress: { } present } grain) return;
        TimeSpan now = ShardLeaders.Now;
        BeginPeriodIfDue(now);
        SiloAddress[] targets = _targets.GetOrAdd(grain.GrainId.Type, static (type, mover) => mover.FindTargets(type), this);
        if (targets.Length < 2) return;
        GrainHomes homes = Leaders.Look(out bool isRecent);
        bool knowsHomes = homes.IsSpread && isRecent;
        bool silosHaveSettled = now - _silosSince >= Settling;
        if (!knowsHomes || !silosHaveSettled || _moves >= MovesPerPeriod) return;

        ShardId shard = Leaders.ShardOf(grain.GrainId);
        if (homes.SeenAt - homes.SteadySince(shard) < Settling) return;
        SiloAddress? home = homes.HomeOf(shard, grain.GrainId.GetUniformHashCode(), targets, present);
        if (home is null || home.Equals(present)) return;
        if (Interlocked.Increment(ref _moves) > MovesPerPeriod) return;

        // Orleans may call this method while it holds the activation's lock.
        Dictionary<string, object> hint = new() { [IPlacementDirector.PlacementHintKey] = home };
        ThreadPool.UnsafeQueueUserWorkItem(static move => move.grain.Migrate(move.hint), (grain, hint), preferLocal: false);
    }

    private void BeginPeriodIfDue(TimeSpan now)
    {
        lock (_lock)
        {
            if (now < _periodEnd) return;
            _periodEnd = now + Period;
            _moves = 0;
            _targets.Clear();
            MembershipVersion silos = Membership.CurrentSnapshot.Version;
            if (silos != _silos) (_silos, _silosSince) = (silos, now);
        }
    }

    private SiloAddress[] FindTargets(GrainType type)
    {
        if (services.GetRequiredService<PlacementStrategyResolver>().GetPlacementStrategy(type) is not DataPlacement) return [];
        ClusterMembershipSnapshot members = Membership.CurrentSnapshot;
        return
        [
            .. from silo in services.GetRequiredService<IClusterManifestProvider>().Current.Silos
               where members.GetSiloStatus(silo.Key) == SiloStatus.Active
               where silo.Value.Grains.GetValueOrDefault(SubscriberClasses.ClassOf(type)) is { } grain && IsMovable(grain)
               select silo.Key,
        ];
    }

    // A filter may exclude the leader's silo. Each attempt would then only end the activation.
    private static bool IsMovable(GrainProperties grain) => !grain.Properties.ContainsKey(WellKnownGrainTypeProperties.Immovable)
        && !grain.Properties.ContainsKey(WellKnownGrainTypeProperties.PlacementFilter);
}
