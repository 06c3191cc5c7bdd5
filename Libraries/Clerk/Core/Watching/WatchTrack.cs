using System.ComponentModel;

namespace Quorleans.Clerk;

/// <summary>
/// A consumer's position in a watch. It returns the events one by one, and computes the token after the last one. Used only by the consumer.
/// </summary>
/// <param name="member">The watch.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class WatchTrack(WatchMember member)
{
    private WatchBatch? _batch;
    private long[]? _revisions; // after the first _counted events
    private int _counted;
    private int _next;

    /// <summary>Whether all events of the batch were returned.</summary>
    public bool IsAtEnd => _batch is null || _next == _batch.Items.Length;

    /// <summary>Continues with another batch.</summary>
    /// <param name="batch">The batch that follows.</param>
    public void Begin(WatchBatch batch) => (_batch, _revisions, _counted, _next) = (batch, null, 0, 0);

    /// <summary>Returns the next event.</summary>
    public bool TryNext(out WatchEvent next)
    {
        next = default;
        if (IsAtEnd) return false;
        next = _batch!.Items[_next++];
        return true;
    }

    /// <summary>The token of the position after the last event; null if no watch can begin there.</summary>
    public string? Continuation()
    {
        if (_batch is null) return member.Request.Continuation;
        if (_batch.Before is not { } before) return null;
        _revisions ??= member.ToSlots(before);
        for (; _counted < _next; _counted++)
        {
            WatchEvent passed = _batch.Items[_counted];
            if (passed.Kind <= WatchEventKind.Delete) _revisions[member.SlotOf(passed.Key.Span)] = passed.Version;
        }

        return WatchToken.Create(member.Range, _batch.History, _revisions);
    }
}
