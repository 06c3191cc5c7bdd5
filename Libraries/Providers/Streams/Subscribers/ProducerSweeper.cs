using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Providers;
using Orleans.Storage;
using Orleans.Streams;
using Quorleans.Clerk;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Streams.Subscribers;

/// <summary>Removes the states of <c>PubSubStore</c> that have no subscriber, and only producers on silos that are gone.</summary>
/// <remarks>It needs a storage that can be listed, so it leaves the states of other providers alone.</remarks>
internal sealed class ProducerSweeper(IServiceProvider services, string provider)
{
    /// <summary>The pause between two looks at the membership.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    private static readonly GrainType Subscriptions = GrainType.Create(OrleansPrivates.PubSubGrainType);
    private static readonly MethodInfo Sweep =
        typeof(ProducerSweeper).GetMethod(nameof(SweepAsync), BindingFlags.Instance | BindingFlags.NonPublic)!;

    private readonly IClusterMembershipService _members = services.GetRequiredService<IClusterMembershipService>();
    private MembershipVersion? _swept;

    /// <summary>Sweeps if the membership has changed since the last sweep.</summary>
    /// <returns>The pause before the next step.</returns>
    public async Task<TimeSpan> StepAsync(CancellationToken cancellationToken)
    {
        string storage =
            services.GetKeyedService<IGrainStorage>(provider) is null ? ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME : provider;
        if (services.GetRequiredService<IOptionsMonitor<StreamPubSubOptions>>().Get(provider).PubSubType == StreamPubSubType.ImplicitOnly
            || services.GetKeyedService<IGrainStorage>(storage) is null
            || services.GetKeyedService<RegisteredStorage>(storage) is not { IsValueCreated: true, Value: QuorleansGrainStorage })
        {
            return Timeout.InfiniteTimeSpan;
        }

        MembershipVersion version = _members.CurrentSnapshot.Version;
        if (_swept == version) return Interval;
        await ((Task)Sweep.MakeGenericMethod(OrleansInternals.PubSubState)
            .Invoke(this, [services.GetRequiredKeyedService<GrainStates>(storage), cancellationToken])!).ConfigureAwait(false);
        _swept = version;
        return Interval;
    }

    private async Task SweepAsync<TState>(GrainStates states, CancellationToken cancellationToken)
    {
        IStreamPubSub pubSub = OrleansInternals.GetPubSub(services, StreamPubSubType.ExplicitGrainBasedOnly);
        string? next = null;
        do
        {
            GrainPage<StoredState<TState>> page = await states
                .ListAsync<TState>(Subscriptions, OrleansPrivates.PubSubStateName, 256, next, cancellationToken).ConfigureAwait(false);
            (QualifiedStreamId Stream, GrainId Agent)[] gone = [.. page.Items
                .SelectMany(state => OrleansInternals.UnneededProducersOf(state.State!))
                .Where(producer => producer.Stream.ProviderName == provider && IsGone(producer.Agent))];

            // A silo may have joined after this one has last heard of the membership.
            if (gone.Length > 0) await _members.Refresh(default, cancellationToken).ConfigureAwait(false);
            await Task.WhenAll(gone.Where(producer => IsGone(producer.Agent))
                .Select(producer => pubSub.UnregisterProducer(producer.Stream, producer.Agent, cancellationToken))).ConfigureAwait(false);
            next = page.Continuation;
        }
        while (next is not null);
    }

    private bool IsGone(GrainId agent) => SystemTargetGrainId.TryParse(agent, out SystemTargetGrainId target)
        && _members.CurrentSnapshot.GetSiloStatus(target.GetSiloAddress()) is SiloStatus.Dead or SiloStatus.None;
}
