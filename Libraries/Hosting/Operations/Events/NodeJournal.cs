using Microsoft.Extensions.Logging;
using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>A node's events and samples. No failure of their files reaches the node. Thread-safe, but only one thread may save.</summary>
internal sealed class NodeJournal
{
    /// <summary>The folder in the node's data directory.</summary>
    public const string Folder = "history";

    private const int MostEvents = 1000, MostCopies = 4000, LongestText = 500;
    private const int MostSamples = (int)(ClusterHistory.MostMinutes * 60_000 / NodeSample.StepMs);

    // Enough for the longest pause between two surveys.
    private const int SharedSamples = 8;
    private readonly string _folder;
    private readonly ILogger _logger;
    private readonly RecordFile<ClusterEvent> _events;
    private readonly RecordFile<NodeSample> _samples, _copies;
    private volatile NodeSample[] _newest = [];
    private bool _isFailing;

    /// <summary>Reads the records of earlier runs.</summary>
    public NodeJournal(string node, string dataDirectory, ILogger logger)
    {
        Node = node;
        _logger = logger;
        _folder = Path.Combine(dataDirectory, Folder);
        _events = new(Path.Combine(_folder, "events"), MostEvents);
        _samples = new(Path.Combine(_folder, "samples"), MostSamples);
        _copies = new(Path.Combine(_folder, "copies"), MostCopies);
        bool[] areWhole = [_events.Load(), _samples.Load(), _copies.Load()];
        if (areWhole.Contains(false)) EventLogging.LogDamaged(logger, node, _folder);
    }

    /// <summary>The node's name.</summary>
    public string Node { get; }

    /// <summary>The newest samples of this run, for other nodes to copy.</summary>
    public NodeSample[] NewestSamples => _newest;

    /// <summary>Whether <see cref="Save"/> has work.</summary>
    public bool HasUnsaved => _events.HasUnsaved || _samples.HasUnsaved || _copies.HasUnsaved;

    /// <inheritdoc cref="IJournalGrain.ReadEvents"/>
    public ClusterEvent[] ReadEvents() => _events.ToArray();

    /// <inheritdoc cref="IJournalGrain.ReadSamples"/>
    public NodeSample[] ReadSamples(long sinceMs)
    {
        NodeSample[] all = _samples.ToArray();
        return [.. all.Where(sample => sample.TimeMs < sinceMs).TakeLast(1), .. all.Where(sample => sample.TimeMs >= sinceMs)];
    }

    /// <inheritdoc cref="IJournalGrain.ReadCopies"/>
    public NodeSample[] ReadCopies(long sinceMs, string[] except) =>
        [.. _copies.ToArray().Where(sample => sample.TimeMs >= sinceMs && !except.Contains(sample.Node))];

    /// <summary>Adds an event.</summary>
    public void Add(ClusterEvent change) =>
        _events.Add(change.Text.Length <= LongestText ? change : change with { Text = $"{change.Text[..LongestText]}…" });

    /// <summary>Adds a sample of this node.</summary>
    public void Add(NodeSample sample)
    {
        _samples.Add(sample);
        _newest = [.. _newest.TakeLast(SharedSamples - 1), sample];
    }

    /// <summary>Adds those samples of other nodes that it lacks.</summary>
    public void Copy(IEnumerable<NodeSample> samples)
    {
        NodeSample[] others = [.. samples.Where(sample => sample.Node != Node)];
        if (others.Length == 0) return;
        NodeSample[] known = ReadCopies(others.Min(static sample => sample.TimeMs), []);
        foreach (NodeSample sample in others.ExceptBy(known.Select(KeyOf), KeyOf)) _copies.Add(sample);

        static (string, long) KeyOf(NodeSample sample) => (sample.Node, sample.TimeMs);
    }

    /// <summary>Writes the new records. After a failure they stay in memory for the next call.</summary>
    public void Save()
    {
        string?[] errors = [TryWrite(CreateFolder), TryWrite(_events.Save), TryWrite(_samples.Save), TryWrite(_copies.Save)];
        string? first = Array.Find(errors, static error => error is not null);
        if (first is not null && !_isFailing) EventLogging.LogUnsaved(_logger, Node, first);
        _isFailing = first is not null;
    }

    // Returns the error instead of throwing it, so that one unwritable file does not block the others.
    private static string? TryWrite(Action write)
    {
        try
        {
            write();
            return null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return e.Message;
        }
    }

    private void CreateFolder()
    {
        // A data directory that was deleted under the node must not come back.
        if (Directory.Exists(Path.GetDirectoryName(_folder))) PrivateFiles.CreateFolder(_folder);
    }
}
