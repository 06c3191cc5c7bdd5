using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Metadata;
using Orleans.Runtime.Placement;
using Quorleans.KeyValue;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.Streams.Subscribers;

namespace Quorleans.Hosting;

/// <summary>
/// Chooses the grains with <see cref="DataPlacement"/> that should follow their leader. Orleans reports each grain that is in use every
/// five seconds, so calls cost nothing more, and unused grains stay where they are.
/// </summary>
/// <param name="services">The silo's services. Most of them depend on the working set, which creates this class.</param>
internal sealed partial class GrainMover(IServiceProvider services) : IActivationWorkingSetObserver, IDisposable
{
    private const int MovesPerPeriod = 250, MovesAtOnce = 4;
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(5), LongestSettling = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(10);
    private readonly Lock _lock = new();

    // An attempt keeps copies of the grain's states in memory.
    private readonly SemaphoreSlim _turns = new(MovesAtOnce);

    // Each failed attempt doubles an activation's pause, so grains that cannot move do not use up the moves of the others.
    private readonly ConditionalWeakTable<IGrainContext, Attempt> _lastAttempts = [];

    // The silos to which the grains of a class may move, for one period.
    private readonly ConcurrentDictionary<GrainType, SiloAddress[]> _targets = [];
    private TimeSpan _periodEnd, _silosSince;
    private MembershipVersion _silos;
    private int _moves, _unfinished;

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
        if (_lastAttempts.TryGetValue(grain, out Attempt? last) && now < last.Time + last.Pause) return;
        if (Interlocked.Increment(ref _moves) > MovesPerPeriod) return;
        TimeSpan pause = last is null ? Period / 2 : last.Pause * 2;
        _lastAttempts.AddOrUpdate(grain, new(now, pause < LongestPause ? pause : LongestPause));
        Interlocked.Increment(ref _unfinished);
        grain.Scheduler.QueueAction(() => _ = TryMoveAsync(grain, home));
    }

    /// <inheritdoc/>
    public void Dispose() => _turns.Dispose();

    private async Task TryMoveAsync(IGrainContext grain, SiloAddress home)
    {
        await _turns.WaitAsync();
        try
        {
            await GrainMove.TryAsync(grain, home, services.GetRequiredService<IGrainRuntime>().TimeProvider);
        }
        catch (Exception e)
        {
            // The activation has ended, or its state cannot be read or serialized. The grain's own calls report such errors.
            LogNotMoved(services.GetRequiredService<ILogger<GrainMover>>(), e, grain.GrainId);
        }
        finally
        {
            Interlocked.Decrement(ref _unfinished);
            _turns.Release();
        }
    }

    private void BeginPeriodIfDue(TimeSpan now)
    {
        lock (_lock)
        {
            if (now < _periodEnd) return;
            _periodEnd = now + Period;
            _moves = Volatile.Read(ref _unfinished);
            _targets.Clear();
            MembershipVersion silos = Membership.CurrentSnapshot.Version;
            if (silos != _silos) (_silos, _silosSince) = (silos, now);
        }
    }

    private SiloAddress[] FindTargets(GrainType type)
    {
        if (services.GetRequiredService<PlacementStrategyResolver>().GetPlacementStrategy(type) is not DataPlacement) return [];

        // A transaction spans several calls, and a new activation would abort it.
        if (!services.GetRequiredService<GrainClassMap>().TryGetGrainClass(type, out Type? grainClass)) return [];
        if (GrainClasses.WrappedOf(grainClass).Any(static state => state.Class is not null)) return [];

        ClusterMembershipSnapshot members = Membership.CurrentSnapshot;
        IClusterManifestProvider manifests = services.GetRequiredService<IClusterManifestProvider>();
        return
        [
            .. from silo in manifests.Current.Silos
               where members.GetSiloStatus(silo.Key) == SiloStatus.Active
               where MayMove(SubscriberClasses.ClassOf(type), manifests.LocalGrainManifest, silo.Value)
               select silo.Key,
        ];
    }

    /// <summary>Whether the builds of two silos allow an active grain to move from the first one to the second.</summary>
    internal static bool MayMove(GrainType type, GrainManifest origin, GrainManifest target)
    {
        if (!origin.Grains.TryGetValue(type, out GrainProperties? own) || !target.Grains.TryGetValue(type, out GrainProperties? other))
            return false;

        // A call for another version of an interface would end the new activation, and bring the grain back.
        return IsMovable(own) && IsMovable(other) && VersionsOf(own, origin).SetEquals(VersionsOf(other, target));
    }

    // A filter may exclude the leader's silo. Each attempt would then only end the activation.
    private static bool IsMovable(GrainProperties grain) => !grain.Properties.ContainsKey(WellKnownGrainTypeProperties.Immovable)
        && !grain.Properties.ContainsKey(WellKnownGrainTypeProperties.PlacementFilter);

    private static HashSet<(string Interface, string Version)> VersionsOf(GrainProperties grain, GrainManifest silo) =>
    [
        .. from property in grain.Properties
           where property.Key.StartsWith(WellKnownGrainTypeProperties.ImplementedInterfacePrefix, StringComparison.Ordinal)
           let name = property.Value.Split('[')[0]
           let properties = silo.Interfaces.GetValueOrDefault(GrainInterfaceType.Create(name))?.Properties
           let version = properties?.GetValueOrDefault(WellKnownGrainInterfaceProperties.Version)
           where version is not (null or "0")
           select (name, version),
    ];

    [LoggerMessage(322, LogLevel.Debug, "The grain {Grain} cannot follow the leader of its data, and stays on this silo.")]
    private static partial void LogNotMoved(ILogger logger, Exception error, GrainId grain);

    private sealed record Attempt(TimeSpan Time, TimeSpan Pause);
}
