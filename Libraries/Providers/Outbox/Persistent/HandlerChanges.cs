namespace Quorleans.Providers.Outbox.Persistent;

/// <summary>Tells a running handler's changes of a state from those of the calls that interleave with it.</summary>
/// <remarks>
/// All calls change one object, also through references that they keep. So only a comparison of images at the borders of the handler's
/// turns shows who has made a change. These images are taken only while other calls use the state.
/// </remarks>
/// <param name="start">The state before the handler.</param>
/// <param name="serialize">Serializes the state.</param>
internal sealed class HandlerChanges(StateImage? start, Func<StateImage?> serialize)
{
    // The content at the last border, and who may have changed it since. The two flags are never both set.
    private StateImage? _latest = start;
    private bool _hasHandlerRun = true, _haveOthersRun;
    private Verdict _verdict = new(start, HasChanges: false, IsMixed: false);

    /// <summary>The latest content without unsaved changes of the handler.</summary>
    public StateImage? Clean => _verdict.Clean;

    /// <summary>Whether other calls have changed the content after the handler, so that <see cref="Clean"/> lacks their changes.</summary>
    public bool IsMixed => _verdict.IsMixed;

    /// <summary>Whether the handler has changed any field, also one that is not stored.</summary>
    public bool HasTouched { get; private set; }

    /// <summary>Whether the content has unsaved changes of the handler.</summary>
    public bool Exist()
    {
        if (!_hasHandlerRun) return _verdict.HasChanges;
        StateImage? now = serialize();
        if (!StateImage.AreEqual(now, Clean)) _verdict = _verdict with { HasChanges = true };
        (HasTouched, _latest, _hasHandlerRun) = (HasTouched || now != _latest, now, false);
        return _verdict.HasChanges;
    }

    /// <summary>Records that the handler is about to run.</summary>
    public void HandlerRuns()
    {
        CompareOthers();
        _hasHandlerRun = true;
    }

    /// <summary>Records that another call is about to run.</summary>
    public void OthersRun()
    {
        Exist();
        _haveOthersRun = true;
    }

    /// <summary>The content with all changes of other calls, and none of the handler; null if there is none.</summary>
    public StateImage? Separate()
    {
        CompareOthers();
        OthersRun();
        return IsMixed ? null : Clean;
    }

    /// <summary>Begins again from the current content, as after a read.</summary>
    public void Restart(StateImage? content) =>
        (_verdict, _latest, _hasHandlerRun, _haveOthersRun) = (new(content, false, false), content, false, false);

    /// <summary>Assumes that a write will store the current content.</summary>
    /// <returns>Takes that back if the write fails.</returns>
    public Action BeginWrite(StateImage? content)
    {
        CompareOthers(content);
        HasTouched |= _hasHandlerRun && content != _latest;
        Verdict before = _hasHandlerRun && !StateImage.AreEqual(content, Clean) ? _verdict with { HasChanges = true } : _verdict;
        Restart(content);
        return () =>
        {
            CompareOthers();
            if (before.HasChanges) _verdict = before with { IsMixed = before.IsMixed || IsMixed || !StateImage.AreEqual(content, Clean) };
        };
    }

    private void CompareOthers(StateImage? content = null)
    {
        if (!_haveOthersRun) return;
        StateImage? now = content ?? serialize();
        if (!_verdict.HasChanges) _verdict = _verdict with { Clean = now };
        else if (!StateImage.AreEqual(now, _latest)) _verdict = _verdict with { IsMixed = true };
        (_latest, _haveOthersRun) = (now, false);
    }

    private readonly record struct Verdict(StateImage? Clean, bool HasChanges, bool IsMixed);
}
