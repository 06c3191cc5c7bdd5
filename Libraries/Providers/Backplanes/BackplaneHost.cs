using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Quorleans.Providers.Backplanes;

/// <summary>Runs a backplane in a silo or an Orleans client: its observer, its key in the store, and its ticks.</summary>
internal sealed class BackplaneHost : IBackplaneObserver
{
    private static readonly TimeSpan StartPatience = TimeSpan.FromSeconds(10), StopPatience = TimeSpan.FromSeconds(3);

    // Orleans' tracing makes a span for each call of an observer, unless the call's parent is not sampled.
    private static readonly string UnsampledParent = $"00-{ActivityTraceId.CreateRandom()}-{ActivitySpanId.CreateRandom()}-00";

    private readonly TaskCompletionSource _registered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _joined = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly int _largestBatch;
    private readonly string _name;
    private readonly IServiceProvider _services;
    private readonly ILogger _logger;
    private IGrainFactory? _grains;
    private BackgroundLoop[] _loops = [];

    /// <summary>Creates the backplane, which queues messages until the host starts.</summary>
    /// <param name="name">The backplane's name in keys and in the log.</param>
    /// <param name="receiver">Gets the messages of the other processes.</param>
    /// <param name="services">The host's services.</param>
    public BackplaneHost(string name, IBackplaneReceiver receiver, IServiceProvider services)
    {
        (_name, _services, _logger) = (name, services, services.GetRequiredService<ILogger<Backplane>>());
        MessagingOptions messaging = services.GetService<ILocalSiloDetails>() is null
            ? services.GetRequiredService<IOptions<ClientMessagingOptions>>().Value
            : services.GetRequiredService<IOptions<SiloMessagingOptions>>().Value;
        // A batch that Orleans refuses would block its queue for ever.
        _largestBatch = messaging.MaxMessageBodySize / 2;
        MaxMessageBytes = Math.Min(8 << 20, _largestBatch);
        Drops = new DropLog(TimeProvider.System, _logger);
        Backplane = new Backplane(CallAsync, receiver, Drops, TimeProvider.System) { BatchBytes = Math.Min(1 << 20, MaxMessageBytes) };
    }

    public Backplane Backplane { get; }

    public DropLog Drops { get; }

    /// <summary>The largest message that the backplane's user may send.</summary>
    public int MaxMessageBytes { get; }

    /// <summary>Completes when this process knows the others, and has greeted them.</summary>
    public Task Joined => _joined.Task;

    /// <summary>Joins at the start. Leaves after the silo's grains, which may send when they are deactivated.</summary>
    public void Participate(ILifecycleObservable lifecycle)
    {
        string subject = $"Quorleans backplane {_name}";
        lifecycle.Subscribe(subject, ServiceLifecycleStage.Active, StartAsync);
        lifecycle.Subscribe(subject, ServiceLifecycleStage.ApplicationServices, static _ => Task.CompletedTask, _ => StopAsync());
    }

    /// <inheritdoc/>
    public Task<long> Deliver(Batch batch) => Task.FromResult(Backplane.Receive(batch));

    private Task<long> CallAsync(string address, Batch batch)
    {
        if (RequestContext.Get("traceparent") is null) RequestContext.Set("traceparent", UnsampledParent);
        Task<long> answer = _grains!.GetGrain<IBackplaneObserver>(GrainId.Parse(address)).Deliver(batch);
        // The backplane may stop waiting before Orleans does.
        answer.Ignore();
        return answer;
    }

    private async Task StartAsync(CancellationToken cancellationToken)
    {
        _grains = _services.GetRequiredService<IGrainFactory>();
        // A silo starts on a scheduler of Orleans, where no observer may be created.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        IBackplaneObserver observer = _grains.CreateObjectReference<IBackplaneObserver>(this);
        // A client may be disposed without a stop. The next call of one of its observers would then throw in Orleans, and end the process.
        if (_services.GetService<ILocalSiloDetails>() is null)
            _services.GetRequiredService<DisposalNotice>().Disposing = () => _grains.DeleteObjectReference<IBackplaneObserver>(observer);
        string address = observer.GetGrainId().ToString();
        ProcessList list = new(_services.GetClerk(key: null), _name, _services.GetRequiredService<IOptions<ClusterOptions>>().Value);
        _loops =
        [
            new($"the ticks of the backplane '{_name}'", TickAsync, TimeProvider.System, _logger) { SharesWakeUps = true },
            new($"the lease of the backplane '{_name}'", stop => RegisterAsync(list, address, stop), TimeProvider.System, _logger)
            {
                HasLongSteps = true,
            },
            new($"the watch of the backplane '{_name}'", stop => WatchAsync(list, address, stop), TimeProvider.System, _logger)
            {
                HasLongSteps = true,
            },
        ];
        foreach (BackgroundLoop loop in _loops) _ = loop.RunAsync(_services.GetService<BackgroundLoops>(), CancellationToken.None);
        await Joined.WaitAsync(StartPatience, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task StopAsync()
    {
        await Backplane.LeaveAsync(_largestBatch).ConfigureAwait(false);
        // Without a majority the lease cannot be revoked. It then expires.
        await Task.WhenAll(_loops.Select(static loop => loop.StopAsync())).WaitAsync(StopPatience)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private Task<TimeSpan> TickAsync(CancellationToken cancellationToken)
    {
        Backplane.Tick();
        return Task.FromResult(Backplane.TickInterval);
    }

    private async Task<TimeSpan> RegisterAsync(ProcessList list, string address, CancellationToken cancellationToken)
    {
        try
        {
            await list.HoldAsync(address, () => _registered.TrySetResult(), cancellationToken).ConfigureAwait(false);
            return TimeSpan.Zero;
        }
        finally
        {
            // A full store refuses the key, but can be read. The others then learn of this process from its batches.
            _registered.TrySetResult();
        }
    }

    private async Task<TimeSpan> WatchAsync(ProcessList list, string address, CancellationToken cancellationToken)
    {
        // Each process writes its key before it reads the others. So at least one of two starting processes finds the other.
        await _registered.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
        await list.WatchAsync(all => _ = JoinAfterAsync(Backplane.SetProcesses(address, all)), cancellationToken).ConfigureAwait(false);
        return Backplane.TickInterval;
    }

    private async Task JoinAfterAsync(Task greetings)
    {
        await greetings.ConfigureAwait(false);
        _joined.TrySetResult();
    }
}
