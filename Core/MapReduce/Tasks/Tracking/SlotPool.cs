using System.ComponentModel;

namespace Quorleans.MapReduce.Tasks;

/// <summary>
/// Shares the slots of a machine among the trackers of one process: three trackers on two processors should run two attempts, not six. When one
/// stops, the others get its share.
/// </summary>
/// <param name="slots">The number of slots.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SlotPool(int slots)
{
    private readonly Lock _lock = new();
    private readonly List<object> _trackers = [];

    /// <summary>A tracker begins.</summary>
    public void Join(object tracker)
    {
        lock (_lock) _trackers.Add(tracker);
    }

    /// <summary>A tracker ends.</summary>
    public void Leave(object tracker)
    {
        lock (_lock) _trackers.Remove(tracker);
    }

    /// <summary>A tracker's share, which changes when others start and stop. May be 0.</summary>
    public int Of(object tracker)
    {
        lock (_lock)
        {
            int place = _trackers.IndexOf(tracker);
            return place < 0 ? 0 : (slots / _trackers.Count) + (place < slots % _trackers.Count ? 1 : 0);
        }
    }
}
