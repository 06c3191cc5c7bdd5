using Microsoft.Extensions.DependencyInjection;
using Quorleans.KeyValue.Members;

namespace Quorleans.Hosting;

/// <summary>
/// Lets silos join one after the other. If two silos join at the same time, their compare-and-set operations on the membership table conflict, and
/// Orleans retries after one to three seconds. A turn takes about 100 ms. A silo that gets no turn joins anyway.
/// </summary>
/// <param name="members">Sends requests to the table's group.</param>
/// <param name="peers">Has the number of nodes.</param>
/// <param name="silo">This silo.</param>
/// <param name="time">The clock.</param>
internal sealed class JoinLock(MembersClient members, PeerClient peers, ILocalSiloDetails silo, TimeProvider time)
    : ILifecycleParticipant<ISiloLifecycle>
{
    private static readonly TimeSpan Lease = TimeSpan.FromSeconds(3), Longest = TimeSpan.FromSeconds(15), Pause = TimeSpan.FromMilliseconds(40);

    /// <summary>Creates it from a silo's services.</summary>
    public static JoinLock Create(IServiceProvider services) =>
        new(services.GetRequiredService<MembersClient>(), services.GetRequiredService<PeerClient>(), services.GetRequiredService<ILocalSiloDetails>(), TimeProvider.System);

    // Not the silo's name, because an application may give several silos the same one.
    private string Name => SiloEntry.Key(silo.SiloAddress);

    // A process learns of the other nodes when its own opens.
    private bool IsAlone => peers.Configuration.Nodes.Count == 1 && !peers.HasSeeds;

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle)
    {
        // The last stage stops first, before Orleans writes that the silo is leaving.
        lifecycle.Subscribe(nameof(JoinLock), ServiceLifecycleStage.Last, _ => Task.CompletedTask, _ =>
        {
            members.Leave();
            return Task.CompletedTask;
        });
        if (peers.Configuration.Nodes.Count == 0) return;
        // Orleans writes "joining" after the grain services, and "active" just before the stage of that name.
        lifecycle.Subscribe(nameof(JoinLock), ServiceLifecycleStage.RuntimeGrainServices + 1, TakeAsync, _ => Task.CompletedTask);
        lifecycle.Subscribe(nameof(JoinLock), ServiceLifecycleStage.Active, _ => EndAsync(), _ => Task.CompletedTask);
    }

    private async Task TakeAsync(CancellationToken cancellationToken)
    {
        if (IsAlone) return;
        long start = time.GetTimestamp();
        try
        {
            while (await members.ExecuteAsync(new TakeTurn(Name, (long)Lease.TotalMilliseconds), cancellationToken).ConfigureAwait(false) == MembersStatus.Conflict
                && time.GetElapsedTime(start) < Longest)
                await Task.Delay(Pause, time, cancellationToken).ConfigureAwait(false);
        }
        catch (ClusterException)
        {
            // Join out of turn. If the table is unavailable, the join fails with the reason.
        }
    }

    private async Task EndAsync()
    {
        if (IsAlone) return;
        try
        {
            await members.ExecuteAsync(new EndTurn(Name)).ConfigureAwait(false);
        }
        catch (ClusterException)
        {
            // The turn expires.
        }
    }
}
