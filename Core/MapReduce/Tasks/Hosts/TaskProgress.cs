using System.ComponentModel;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.MapReduce.Tasks;

/// <summary>The progress of an attempt. One thread sets it, others read it.</summary>
/// <param name="key">The attempt.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TaskProgress(AttemptKey key)
{
    private volatile AttemptProgress _current = new(key, 0, 0, 0, "");
    private volatile Func<AttemptProgress>? _source;

    /// <summary>The newest progress.</summary>
    public AttemptProgress Current => _source?.Invoke() ?? _current;

    /// <summary>Sets the progress.</summary>
    public void Set(AttemptProgress progress) => _current = progress;

    /// <summary>Sets the source of the progress.</summary>
    /// <param name="source">Called on any thread; must return at once.</param>
    internal void Follow(Func<AttemptProgress> source) => _source = source;
}
