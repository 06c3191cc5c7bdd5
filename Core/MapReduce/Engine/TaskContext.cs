using System.Runtime.InteropServices;

namespace Quorleans.MapReduce.Engine;

/// <summary>Counters, status and arguments of one attempt.</summary>
internal abstract class TaskContext(JobArguments arguments, Action<string> status, CancellationToken cancellation) : ITaskContext
{
    private readonly Dictionary<string, long> _counters = new(StringComparer.Ordinal);
    private readonly Dictionary<string, long> _pending = new(StringComparer.Ordinal);

    public JobArguments Arguments { get; } = arguments;

    public CancellationToken Cancellation { get; } = cancellation;

    /// <summary>The counters.</summary>
    public IReadOnlyDictionary<string, long> Counters => _counters;

    /// <summary>Whether a record's pairs and counts are held back until the mapper has succeeded.</summary>
    protected bool Holds { get; init; }

    public void Count(string counter, long by = 1)
    {
        ref long value = ref CollectionsMarshal.GetValueRefOrAddDefault(Holds ? _pending : _counters, counter, out _);
        value += by;
    }

    public void Status(string text) => status(text);

    /// <summary>The mapper has succeeded.</summary>
    protected void ReleaseCounters()
    {
        if (_pending.Count == 0) return;
        foreach ((string counter, long by) in _pending) CollectionsMarshal.GetValueRefOrAddDefault(_counters, counter, out _) += by;
        _pending.Clear();
    }

    /// <summary>The mapper has failed.</summary>
    protected void DropCounters() => _pending.Clear();
}
