using Orleans.Streams;
using Orleans.Streams.Core;

namespace Quorleans.Providers.Streams.Subscribers;

/// <summary>The calls of the agent. All but the registration go to Orleans' own registry.</summary>
internal sealed partial class StreamRegistrar : IStreamPubSub
{
    /// <inheritdoc/>
    public async Task<ISet<PubSubSubscriptionState>> RegisterProducer(QualifiedStreamId streamId, GrainId streamProducer)
    {
        await RegisterAsync(streamId);
        return new HashSet<PubSubSubscriptionState>();
    }

    /// <inheritdoc/>
    public Task UnregisterProducer(QualifiedStreamId streamId, GrainId streamProducer) =>
        UnregisterProducer(streamId, streamProducer, CancellationToken.None);

    /// <inheritdoc/>
    public Task UnregisterProducer(QualifiedStreamId streamId, GrainId streamProducer, CancellationToken cancellationToken) =>
        _registrations.IsStored(streamId) ? _explicit!.UnregisterProducer(streamId, streamProducer, cancellationToken) : Task.CompletedTask;

    /// <inheritdoc/>
    public Task RegisterConsumer(GuidId subscriptionId, QualifiedStreamId streamId, GrainId streamConsumer, string? filterData) =>
        _configured.RegisterConsumer(subscriptionId, streamId, streamConsumer, filterData);

    /// <inheritdoc/>
    public Task UnregisterConsumer(GuidId subscriptionId, QualifiedStreamId streamId) =>
        _configured.UnregisterConsumer(subscriptionId, streamId);

    /// <inheritdoc/>
    public Task<int> ProducerCount(QualifiedStreamId streamId) => _configured.ProducerCount(streamId);

    /// <inheritdoc/>
    public Task<int> ConsumerCount(QualifiedStreamId streamId) => _configured.ConsumerCount(streamId);

    /// <inheritdoc/>
    public Task<List<StreamSubscription>> GetAllSubscriptions(QualifiedStreamId streamId, GrainId streamConsumer = default) =>
        _configured.GetAllSubscriptions(streamId, streamConsumer);

    /// <inheritdoc/>
    public GuidId CreateSubscriptionId(QualifiedStreamId streamId, GrainId streamConsumer) =>
        _configured.CreateSubscriptionId(streamId, streamConsumer);

    /// <inheritdoc/>
    public Task<bool> FaultSubscription(QualifiedStreamId streamId, GuidId subscriptionId) =>
        _configured.FaultSubscription(streamId, subscriptionId);
}
