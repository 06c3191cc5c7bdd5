namespace Quorleans.Chaos;

/// <summary>Runs the clients of all workloads at a limited rate, and then their checks.</summary>
internal sealed class ApplicationLoad : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Workload[] _workloads;
    private readonly Log _log;
    private readonly Task _clients;

    /// <summary>Starts the clients.</summary>
    public ApplicationLoad(Api api, ChaosOptions options, Log log)
    {
        (Api, Drafts, Peaks, _log) = (api, new Drafts(api, log), new Peaks(api, log), log);
        int clients = options.Clients;
        _workloads =
        [
            new States(api, log), new Indexes(api, clients, log), new Reminders(api, clients, log), new Events(api, clients, log),
            new Transfers(api, clients, log), new Deadlines(api, log), Drafts, new Evictions(api, log),
            .. options.HasPeaks ? (Workload[])[Peaks] : [],
        ];
        Workload[] paced = [.. _workloads.Where(static workload => workload.HasClients)];
        TimeSpan period = TimeSpan.FromSeconds((double)paced.Length * clients / options.Rate);
        _clients = Task.WhenAll(
            from workload in paced from client in Enumerable.Range(0, clients) select RunAsync(workload, client, period));
    }

    /// <summary>The application.</summary>
    public Api Api { get; }

    /// <summary>The workload of a graceful stop of all.</summary>
    public Drafts Drafts { get; }

    /// <summary>The workload of a peak.</summary>
    public Peaks Peaks { get; }

    /// <summary>The numbers of acknowledged writes.</summary>
    public string Progress =>
        "acknowledged: " + string.Join(", ", _workloads.Select(static workload => $"{workload.Name} {workload.Acknowledged}"));

    /// <summary>Lets each workload write once more, stops the clients, and runs the checks.</summary>
    public async Task CheckAsync()
    {
        int[] before = [.. _workloads.Select(static workload => workload.Acknowledged)];
        IEnumerable<Workload> stuck = _workloads.Where((workload, i) => workload.HasClients && workload.Acknowledged == before[i]);
        await Api.WaitAsync(() => Task.FromResult(!stuck.Any()));
        foreach (Workload workload in stuck) _log.Violate($"{workload.Name}: no write is acknowledged after the last fault");
        await _stop.CancelAsync();
        await _clients;
        await Task.WhenAll(_workloads.Select(async workload =>
        {
            await workload.CheckAsync();
            _log.Say($"{workload.Name}: {workload.Acknowledged} acknowledged writes checked, {workload.Problems} violations");
        }));
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _clients;
        _stop.Dispose();
    }

    private async Task RunAsync(Workload workload, int client, TimeSpan period)
    {
        try
        {
            while (true)
            {
                // Random pauses let requests overlap.
                await Pause.ForAsync(period * 2 * Random.Shared.NextDouble(), _stop.Token);
                if (_stop.IsCancellationRequested) return;
                await workload.StepAsync(client);
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            _log.Violate($"{workload.Name}: a client failed: {e}");
        }
    }
}
