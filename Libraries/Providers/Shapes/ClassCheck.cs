using System.Text;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration.Overrides;
using Quorleans.Clerk;
using Quorleans.KeyValue;
using Quorleans.Providers.Indexes;
using Quorleans.Providers.States;
using Quorleans.Providers.Streams;
using Quorleans.Providers.Streams.Queues;

namespace Quorleans.Providers.Shapes;

/// <summary>Reads the states and the waiting events of a snapshot with the classes of a host, which need not run.</summary>
/// <param name="services">The host's services.</param>
/// <param name="parts">Returns the readers that together have a range of the snapshot. Each has whole shards.</param>
internal sealed partial class ClassCheck(IServiceProvider services, Func<KeyRange, IEnumerable<RangeReader>> parts)
{
    private const int MostProblems = 200, MostSamples = 5;
    private readonly Dictionary<ClassChange, ClassProblem> _problems = [];
    private readonly ClassReport _report = new();

    /// <summary>Prints a sample's grain. Default: with its stored key.</summary>
    public Func<StateEntry, ShapeCatalog, string> NameOf { get; init; } = static (state, _) => state.Grain.ToString();

    public async Task<ClassReport> RunAsync(CancellationToken cancellationToken)
    {
        IOptionsMonitor<QuorleansGrainStorageOptions> options =
            services.GetRequiredService<IOptionsMonitor<QuorleansGrainStorageOptions>>();
        ILookup<StateScope, string> scopes = services.GetServices<IndexedProvider>().Select(static provider => provider.Name).Distinct()
            .ToLookup(name => new StateScope(services.GetProviderClusterOptions(name).Value.ServiceId, options.Get(name).KeyPrefix));
        if (scopes.Count == 0)
            throw new InvalidOperationException("The host has no Quorleans grain storage. Call UseQuorleans, as for its start.");
        foreach (IGrouping<StateScope, string> scope in scopes)
            await CheckStatesAsync(scope.Key, [.. scope], cancellationToken).ConfigureAwait(false);

        // Providers that are created at run time, such as those of tenants, have left their catalogs.
        ScopeFilter tenants = new(scopes.First().Key.ServiceId, null);
        foreach (RangeReader read in parts(KeyRange.OfPrefix(ShapeCatalog.Root)))
        {
            await foreach (StateScope scope in read.ScopesAsync([.. ShapeCatalog.Root], tenants, cancellationToken).ConfigureAwait(false))
                if (!scopes.Contains(scope)) await CheckStatesAsync(scope, [], cancellationToken).ConfigureAwait(false);
        }

        if (_report.States == 0) await CountOthersAsync(scopes.First().Key, cancellationToken).ConfigureAwait(false);
        foreach (string service in scopes.Select(static scope => StreamStore.NameOf(scope.Key.ServiceId, "")).Distinct())
            await CheckEventsAsync(service, cancellationToken).ConfigureAwait(false);
        ILookup<bool, ClassProblem> found = _problems.OrderBy(static one => one.Value.Kind).ThenByDescending(static one => one.Value.Count)
            .ToLookup(static one => one.Key.IsNote, static one => one.Value);
        (_report.Problems, _report.Notes) = ([.. found[false]], [.. found[true]]);
        return _report;
    }

    // Json.NET's messages have positions and values, which differ from state to state.
    [GeneratedRegex(@"\[\d+\]|(?<=cannot be read\.).*", RegexOptions.Singleline)]
    private static partial Regex Details();

    private IAsyncEnumerable<ScanItem> ReadAsync(KeyRange range, int expected, CancellationToken cancellationToken) =>
        parts(range).ToAsyncEnumerable().SelectMany(read => read(range, expected, cancellationToken));

    private async Task CheckStatesAsync(StateScope scope, string[] providers, CancellationToken cancellationToken)
    {
        ShapeCatalog shapes = await ShapeCatalog.ReadAsync(ReadAsync, scope, cancellationToken).ConfigureAwait(false);
        StateInspector inspector = new(services, providers, shapes);
        foreach (RangeReader read in parts(KeyRange.OfPrefix(scope.Below(StateScope.StatesRoot))))
        {
            StateSnapshot states = new(read) { ShowsDamaged = true, IsOrdered = false };
            await foreach ((StateEntry state, ReadOnlyMemory<byte> content, string? damage) in
                states.ReadAsync(scope, type: null, cancellationToken).ConfigureAwait(false))
            {
                if (!state.Record.Exists) continue;
                IEnumerable<ClassChange>? changes =
                    damage is null ? inspector.Inspect(state, content) : [new(ClassProblemKind.Unreadable, damage)];
                _report.States++;
                if (changes is null) _report.SkippedStates++;
                foreach (ClassChange change in changes ?? []) Add(change, () => NameOf(state, shapes));
            }
        }
    }

    // A check with the wrong ServiceId must not pass because it has found nothing.
    private async Task CountOthersAsync(StateScope own, CancellationToken cancellationToken)
    {
        foreach (RangeReader read in parts(KeyRange.OfPrefix(StateScope.StatesRoot)))
        {
            StateCatalog states = new(read) { ShowsDamaged = true };
            await foreach (StateScope scope in states.ScopesAsync(default, cancellationToken).ConfigureAwait(false))
            {
                ClassChange change = new(ClassProblemKind.NoGrainClass,
                    $"The store has states of {scope}, and none of {own}. Give the host the deployment's Orleans:ServiceId and KeyPrefix.");
                await foreach (StateEntry state in states.ListAsync(scope, cancellationToken).ConfigureAwait(false))
                    if (state.Record.Exists) Add(change, () => state.Key.ToString());
            }
        }
    }

    private async Task CheckEventsAsync(string service, CancellationToken cancellationToken)
    {
        EventReader reader = new(services);
        IAsyncEnumerable<ScanItem> entries =
            Below(KeyFamilies.Outboxes.Name + service).Concat(Below(KeyFamilies.TimedEvents.Name + service));
        await foreach (ScanItem item in entries.ConfigureAwait(false))
            foreach (StreamRecord record in QueueOutbox.Decode(item).Records ?? []) Check(item.Key.Span, record, reader);

        // A queue's position comes before its records.
        (string? queue, long delivered) = (null, 0);
        await foreach (ScanItem item in Below($"$streams/{{{service}").ConfigureAwait(false))
        {
            if (QueueKeys.BeginningOf(item.Key.Span) is not { } beginning) continue;
            if (beginning != queue) (queue, delivered) = (beginning, 0);
            ReadOnlySpan<byte> name = item.Key.Span[beginning.Length..];
            if (name.SequenceEqual("delivered"u8)) delivered = QueuePosition.Decode(item.Value.Span).Sequence;
            else if (name.StartsWith("aside/"u8) || (name.StartsWith("r/"u8) && QueueKeys.SequenceOf(name) > delivered))
                Check(item.Key.Span, StreamRecord.Decode(0, item.Value.Span), reader);
        }

        IAsyncEnumerable<ScanItem> Below(string prefix) =>
            ReadAsync(KeyRange.OfPrefix(Encoding.ASCII.GetBytes(prefix)), RangeReaders.All, cancellationToken);
    }

    private void Check(ReadOnlySpan<byte> key, StreamRecord record, EventReader reader)
    {
        _report.Events += record.Count;
        string provider = StreamStore.ProviderIn(Encoding.ASCII.GetString(key[(key.IndexOf((byte)'/') + 1)..]));
        if (record.Count > 0 && services.GetKeyedService<StreamValidator>(provider) is null)
        {
            string text = $"Events wait for the stream provider '{provider}', which this build lacks. Keep it until they are delivered.";
            Add(new ClassChange(ClassProblemKind.NoStreamProvider, text), () => $"stream {record.Stream}");
        }

        if (record.Count == 0 || TryRead(0, record.Count - 1) is null) return;
        for (int i = 0; i < record.Count; i++)
            if (TryRead(i, i) is { } change) Add(change, () => $"stream {record.Stream}");

        ClassChange? TryRead(int first, int last)
        {
            try
            {
                reader.ReadEvents(record.Events, first, last);
                return null;
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                return new(ClassProblemKind.Unreadable, e.Message);
            }
        }
    }

    private void Add(ClassChange change, Func<string> sample)
    {
        if (change.Kind is not { } kind) return;
        ClassChange key = kind == ClassProblemKind.Unreadable ? change with { Text = Details().Replace(change.Text, "") } : change;
        if (_problems.Count >= MostProblems && !_problems.ContainsKey(key)) key = change = new(kind, "Further problems of this kind.");
        if (!_problems.TryGetValue(key, out ClassProblem? problem)) _problems[key] = problem = new(kind, change.Text);
        if (problem.Count++ < MostSamples) problem.Samples = [.. problem.Samples.Union([sample()])];
    }
}
