using System.Collections;
using System.Runtime.InteropServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Streams;
using Quorleans.Providers.Streams.Delivery;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Streams.Subscribers;

/// <summary>Finds the subscribers of a pulling agent's streams, and adds each to the agent on its own.</summary>
/// <remarks>
/// Orleans' agent stops reading its queue until it has found and called all subscribers of a new stream, and it drops those whose class
/// no running silo has. So the registrar takes the place of the agent's <see cref="IStreamPubSub"/>, and reports no subscribers. Each
/// step that is unfinished holds its position in the queue, and is repeated. All members run on the agent's scheduler.
/// </remarks>
internal sealed partial class StreamRegistrar
{
    private static readonly TimeSpan ShortestPause = TimeSpan.FromSeconds(1), LongestPause = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);
    private readonly Dictionary<StepId, Step> _steps = [];
    private readonly Dictionary<(string Condition, GrainType Class), long> _loggedAt = [];
    private readonly string _provider;
    private readonly IGrainContext _agent;
    private readonly IDictionary _streams;
    private readonly QueueCache _cache;
    private readonly ClassDirectory _directory;
    private readonly IStreamPubSub _configured;
    private readonly IStreamPubSub? _explicit, _implicit;
    private readonly StreamRegistrations _registrations;

    // With a default start position of "earliest": the new subscriptions that the next lookup of each stream will find.
    private readonly Dictionary<QualifiedStreamId, HashSet<Guid>>? _announced;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private SubscriberClasses? _classes;
    private long _retriedAt;
    private int _running;

    /// <summary>Takes over the registrations of an agent.</summary>
    public StreamRegistrar(
        IServiceProvider services, string provider, IGrainContext agent, QueueCache cache, TimeProvider time, ILogger logger)
    {
        (_provider, _agent, _cache, _time, _logger) = (provider, agent, cache, time, logger);
        _streams = OrleansInternals.StreamsOf(agent);
        _directory = services.GetRequiredKeyedService<ClassDirectory>(provider);
        StreamPubSubType type = services.GetRequiredService<IOptionsMonitor<StreamPubSubOptions>>().Get(provider).PubSubType;
        _configured = OrleansInternals.GetPubSub(services, type);
        if (type != StreamPubSubType.ImplicitOnly)
            _explicit = OrleansInternals.GetPubSub(services, StreamPubSubType.ExplicitGrainBasedOnly);
        if (type != StreamPubSubType.ExplicitGrainBasedOnly)
            _implicit = OrleansInternals.GetPubSub(services, StreamPubSubType.ImplicitOnly);
        _registrations = new StreamRegistrations(_explicit, agent.GrainId, _streams, TryDrop, time);
        if (services.GetRequiredKeyedService<DefaultStartPosition>(provider).IsEarliest) _announced = [];
        OrleansInternals.SetPubSub(agent, this);
    }

    /// <summary>Whether the classes are known. No record may be read before that.</summary>
    public bool IsReady => _classes is not null;

    /// <inheritdoc cref="ClassDirectory.CatchUpAsync"/>
    public Task CatchUpAsync(CancellationToken cancellationToken) => _directory.CatchUpAsync(cancellationToken);

    /// <summary>Follows changes of the classes, and repeats the steps that are due. Call it before each read.</summary>
    public void Update()
    {
        (SubscriberClasses? before, _classes) = (_classes, _directory.Current);
        bool hasChanged = before is not null && before != _classes;
        if (hasChanged && _implicit is not null)
        {
            // A class that is new to the cluster also gets the next events of streams that are registered already.
            foreach (QualifiedStreamId stream in _streams.Keys.Cast<QualifiedStreamId>().ToList())
            {
                foreach (GrainType type in _classes!.SubscribersOf(stream).Except(before!.SubscribersOf(stream)))
                    _ = BeginAsync(new StepId(stream, type, default), _cache.Read + 1);
            }
        }

        _ = _registrations.Update(() => _cache.IsStopping);
        if (_steps.Count == 0 || (!hasChanged && _time.GetElapsedTime(_retriedAt) < ShortestPause)) return;
        _retriedAt = _time.GetTimestamp();
        foreach (Step step in _steps.Values.Where(step => hasChanged || _time.GetElapsedTime(step.EndedAt) >= step.Pause).ToList())
            _ = RunAsync(step);
    }

    /// <summary>Looks for new subscribers of a record's stream if the agent would not have been told of them.</summary>
    public void Observe(StreamRecord record)
    {
        QualifiedStreamId stream = new(_provider, record.Stream);
        StepId lookup = new(stream, default, default);
        bool isReleased = _registrations.Use(stream), isKnown = _streams.Contains(stream);
        if (_announced is not null && record.Count == 0 && (isReleased || !isKnown || _steps.ContainsKey(lookup)))
            (CollectionsMarshal.GetValueRefOrAddDefault(_announced, stream, out _) ??= []).Add(record.Target);
        if (isReleased && isKnown) _ = BeginAsync(lookup, record.Sequence);
    }

    /// <summary>The state of a subscriber's class. The log names a class that is not running once a minute.</summary>
    public ClassState Check(GrainType type)
    {
        ClassState state = _directory.Current!.StateOf(type);
        if (state == ClassState.Running || !IsLogDue(state.ToString(), type = SubscriberClasses.ClassOf(type))) return state;
        if (state == ClassState.Down) LogClassDown(_logger, _provider, type);
        else LogClassGone(_logger, _provider, type);
        return state;
    }

    /// <summary>Takes a new subscription if it begins at the oldest event, or if its class is down and the agent would drop it.</summary>
    public bool TryDefer(PubSubSubscriptionState subscription)
    {
        _registrations.AddSubscriber(subscription.Stream);
        if (!IsReady || (_announced is null && Check(subscription.Consumer.Type) != ClassState.Down)) return false;
        _ = BeginAsync(subscription, _announced is null ? _cache.Read + 1 : QueueCache.Oldest);
        return true;
    }

    /// <summary>Says why a stream has no grain of a class.</summary>
    public string ExplainKey(GrainType type, StreamId stream)
    {
        _directory.Current!.GrainOf(type, stream, out string? error);
        return $"The stream's key is no key of the implicit subscriber '{type}'. {error} Correct the key or the key type.";
    }

    private async Task RegisterAsync(QualifiedStreamId stream)
    {
        // Waiting keeps the reader from running far ahead of subscribers that work. One that hangs delays the queue only briefly.
        TimeSpan longestWait = TimeSpan.FromMilliseconds(500 + Math.Min(_running, 4000));
        long first = _cache.FirstOf(stream);
        _registrations.Use(stream);
        List<Task> steps = [];
        if (_explicit is not null) steps.Add(BeginAsync(new StepId(stream, default, default), first));
        if (_implicit is not null)
            steps.AddRange(_classes!.SubscribersOf(stream).Select(type => BeginAsync(new StepId(stream, type, default), first)));
        await Task.WhenAll(steps).WaitAsync(longestWait, _time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    private Task BeginAsync(PubSubSubscriptionState subscription, long first) =>
        BeginAsync(new StepId(subscription.Stream, subscription.Consumer.Type, subscription.SubscriptionId.Guid), first, subscription);

    // A step that exists keeps its earlier position.
    private Task BeginAsync(StepId id, long first, PubSubSubscriptionState? subscription = null)
    {
        if (!_steps.TryGetValue(id, out Step? step)) _steps[id] = step = new Step(id, _cache.Keep(first), subscription);
        step.IsOutdated = true;
        return RunAsync(step);
    }

    private async Task RunAsync(Step step)
    {
        if (step.IsRunning || _cache.IsStopping) return;
        step.IsRunning = true;
        _running++;
        try
        {
            await (step.Id.Class.IsDefault ? FindExplicitAsync(step) : AddAsync(step));
        }
        catch (Exception e)
        {
            if (!_cache.IsStopping && IsLogDue(nameof(LogNotAdded), step.Id.Class)) LogNotAdded(_logger, e, step.Id.Stream, e.Message);
        }

        _running--;
        (step.IsRunning, step.EndedAt) = (false, _time.GetTimestamp());
        step.Pause = TimeSpan.FromTicks(Math.Clamp(2 * step.Pause.Ticks, ShortestPause.Ticks, LongestPause.Ticks));
    }

    private async Task FindExplicitAsync(Step step)
    {
        ISet<PubSubSubscriptionState> found;
        do
        {
            // The agent ignores new subscribers while it has dropped the stream. If it registers the stream again, the call is repeated.
            step.IsOutdated = false;
            found = await _registrations.RegisterAsync(step.Id.Stream);
        }
        while (step.IsOutdated);

        // A subscription that is not known to be new begins in memory, as in Orleans, so a restart does not repeat all kept events.
        HashSet<Guid>? fresh = null;
        _announced?.Remove(step.Id.Stream, out fresh);
        long first = _announced is null ? step.Hold.Sequence : Math.Min(step.Hold.Sequence, _cache.FirstInMemory);
        Task[] added =
            [.. found.Select(one => BeginAsync(one, fresh?.Contains(one.SubscriptionId.Guid) == true ? QueueCache.Oldest : first))];
        End(step);
        await Task.WhenAll(added);
    }

    private bool TryDrop(QualifiedStreamId stream)
    {
        if (_cache.IsStopping || !_cache.IsDelivered(stream)) return false;
        OrleansInternals.DropStream(_agent, stream, _logger);
        return true;
    }

    private async Task AddAsync(Step step)
    {
        (QualifiedStreamId stream, GrainType type, _) = step.Id;
        ClassState state = Check(type);
        if (state == ClassState.Down) return;
        if (state == ClassState.Running && await SubscriptionOfAsync(step) is { } subscription && !_cache.IsStopping)
        {
            if (!_streams.Contains(stream))
            {
                // The agent has dropped the stream meanwhile. Its next registration repeats this step.
                _cache.Announce(stream);
                return;
            }

            await OrleansInternals.AddSubscriberAsync(_agent, subscription, new Announcement(stream, step.Hold.Sequence).SequenceToken);
        }

        End(step);
    }

    // Null if the subscription has ended while it waited.
    private async ValueTask<PubSubSubscriptionState?> SubscriptionOfAsync(Step step)
    {
        (QualifiedStreamId stream, GrainType type, Guid id) = step.Id;
        if (step.Explicit is not { } known)
        {
            if (_directory.Current!.GrainOf(type, stream, out _) is not { } grain) return null;
            bool isNamed = OwnStreams.AddresseeOf(stream) is not null;
            GuidId subscription = isNamed ? OwnStreams.SubscriptionOf(stream) : _implicit!.CreateSubscriptionId(stream, grain);
            return new PubSubSubscriptionState(subscription, stream, grain);
        }

        bool hasWaited = step.Pause > TimeSpan.Zero;
        return !hasWaited || (await _explicit!.GetAllSubscriptions(stream, known.Consumer)).Exists(one => one.SubscriptionId == id)
            ? known
            : null;
    }

    // An agent that shuts down creates no cursors, so the position must stay.
    private void End(Step step)
    {
        if (_cache.IsStopping) return;
        _steps.Remove(step.Id);
        _cache.Release(step.Hold);
    }

    private bool IsLogDue(string condition, GrainType type)
    {
        lock (_loggedAt)
        {
            if (_loggedAt.TryGetValue((condition, type), out long last) && _time.GetElapsedTime(last) < LogInterval) return false;
            _loggedAt[(condition, type)] = _time.GetTimestamp();
            return true;
        }
    }

    [LoggerMessage(9101, LogLevel.Warning, "Events of the stream provider '{Provider}' wait for the grain class '{Class}', which no "
        + "running silo has. If the class was removed or renamed, run 'quorleans streams forget' with its name.")]
    private static partial void LogClassDown(ILogger logger, string provider, GrainType @class);

    [LoggerMessage(9102, LogLevel.Warning, "The stream provider '{Provider}' skips subscribers of the class '{Class}', which no silo has.")]
    private static partial void LogClassGone(ILogger logger, string provider, GrainType @class);

    [LoggerMessage(9103, LogLevel.Warning, "Events of the stream {Stream} wait, because its subscribers cannot be found yet: {Reason}")]
    private static partial void LogNotAdded(ILogger logger, Exception exception, QualifiedStreamId stream, string reason);

    // Without a class, the step finds the stream's explicit subscriptions. With a class alone, it adds an implicit subscriber.
    private readonly record struct StepId(QualifiedStreamId Stream, GrainType Class, Guid Subscription);

    private sealed class Step(StepId id, QueueCache.KeptPosition hold, PubSubSubscriptionState? subscription)
    {
        public StepId Id => id;

        public QueueCache.KeptPosition Hold => hold;

        public PubSubSubscriptionState? Explicit => subscription;

        public bool IsRunning { get; set; }

        public bool IsOutdated { get; set; }

        public long EndedAt { get; set; }

        public TimeSpan Pause { get; set; }
    }
}
