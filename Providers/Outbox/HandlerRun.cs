namespace Quorleans.Providers.Outbox;

/// <summary>
/// One run of an event's handler. It tracks whether the state in memory may have changes of the handler that are unsaved.
/// </summary>
/// <remarks>
/// All calls of a grain change one object, so only a comparison with an earlier image shows a change. A change belongs to another call if
/// that call has made it and asked for its write in one turn. Every other change since the handler's first access may be the handler's,
/// because it can keep a reference to the object over an <c>await</c>.
/// </remarks>
/// <param name="use">The handler's use of the state.</param>
/// <param name="mark">Records the event as handled.</param>
/// <param name="start">The state before the handler.</param>
/// <param name="serialize">Serializes the state.</param>
internal sealed class HandlerRun(StateUse use, InboxChange mark, StateImage? start, Func<StateImage?> serialize)
{
    /// <summary>The entry of the request context that marks the calls which a handler makes. Events do not store it.</summary>
    public const string ChainKey = "quorleans-handler";

    // Counts of the accesses by the handler and by other calls: now, and at the time of the image.
    private Accesses _now = new(0, 0), _imaged;
    private int? _checkedTurn;
    private bool _isChanged;

    /// <summary>The value of <see cref="ChainKey"/>.</summary>
    public Guid Id { get; } = Guid.NewGuid();

    /// <summary>The handler's use of the state.</summary>
    public StateUse Use => use;

    /// <summary>The event's mark; null once it is stored.</summary>
    public InboxChange? Mark { get; private set; } = mark;

    /// <summary>The latest content that has no unsaved change of the handler.</summary>
    public StateImage? Image { get; private set; } = start;

    /// <summary>Whether the handler has added events that no write has stored.</summary>
    public bool HasUnsavedEvents { get; set; }

    /// <summary>The end of the handler's last operation on the state.</summary>
    public Task LastOperation { get; set; } = Task.CompletedTask;

    /// <summary>Whether the handler has written more than once.</summary>
    public bool IsSplit { get; private set; }

    /// <summary>Whether the handler's write has failed for its content, and not for an outage.</summary>
    public bool IsRefused { get; set; }

    /// <summary>The moment of a snapshot, for <see cref="Stored"/>.</summary>
    public Accesses Now => _now;

    /// <summary>Whether the handler has accessed the state since <see cref="Image"/>.</summary>
    public bool HasAccessed => _now.Own != _imaged.Own;

    /// <summary>Whether another call has.</summary>
    public bool IsShared => _now.Others != _imaged.Others;

    /// <summary>Records an access, before it can change anything.</summary>
    public void Access(StateUse by)
    {
        if (by == use)
        {
            if (!HasAccessed && IsShared) TakeImage();
            (_now.Own, _checkedTurn) = (_now.Own + 1, null);
            return;
        }

        if (Task.CurrentId is null || _checkedTurn != Task.CurrentId) MayHaveChanges();
        (_now.Others, _checkedTurn) = (_now.Others + 1, Task.CurrentId);
    }

    /// <summary>Records that another call asks for a write, directly after <see cref="Access"/>.</summary>
    public void AcceptChanges()
    {
        if (HasAccessed && !_isChanged) (Image, _imaged.Others) = (serialize(), _now.Others);
    }

    /// <summary>Whether another call's write could store a part of the handler's effect.</summary>
    public bool MayHaveChanges() =>
        (_isChanged = _isChanged || (HasAccessed && !StateImage.AreEqual(Image, serialize()))) || HasUnsavedEvents;

    /// <summary>Whether the content differs from <see cref="Image"/>, and the handler may be the cause.</summary>
    public bool HasChangedContent() => (HasAccessed || !IsShared) && !StateImage.AreEqual(Image, serialize());

    /// <summary>Records a write that has stored the handler's changes up to a moment.</summary>
    public void Stored(StateImage? content, Accesses moment)
    {
        IsSplit |= Mark is null;
        (Mark, Image, _imaged, _isChanged, _checkedTurn) = (null, content, moment, false, null);
    }

    /// <summary>Begins again from the current content, as after a read or a clear.</summary>
    public void TakeImage() => (Image, _imaged, _isChanged) = (serialize(), _now, false);

    /// <summary>Counts of accesses.</summary>
    internal record struct Accesses(long Own, long Others);
}
