namespace Quorleans.Providers.Outbox.Persistent;

/// <summary>One call's use of one state. It detects that another call has replaced the object which this one has changed.</summary>
/// <param name="call">The call; null if there is none.</param>
internal sealed class StateUse(GrainCall? call)
{
    private const int MostEarlier = 32;
    private StateCopy? _copy;

    // The call may still have a reference to each object that it has accessed.
    private List<StateCopy>? _earlier;
    private bool _hasLostChanges, _holds;

    /// <summary>Whether the call has not returned.</summary>
    public bool IsRunning => call is { HasEnded: false };

    /// <summary>The last handler whose unsaved effect the call has seen.</summary>
    public Guid Seen { get; set; }

    /// <summary>Whether a read has dropped events of the call.</summary>
    public bool HasLostEvents { get; set; }

    /// <summary>Records that the call has accessed the state's current object.</summary>
    public void Access(StateCopy current)
    {
        Release();
        _holds = true;
        current.Holders++;
        if (_copy == current) return;
        if (_copy is not null)
        {
            _hasLostChanges |= _copy.HadUnsavedChanges;
            (_earlier ??= []).Add(_copy);
            if (_earlier.Count > MostEarlier) _earlier.RemoveAt(MostEarlier / 2);
        }

        _copy = current;
        current.Add(this);
    }

    /// <summary>Whether changes of the call may be in an object that no write will store.</summary>
    public bool HasLostChanges() => HasLostEvents || _hasLostChanges || _copy?.HadUnsavedChanges == true
        || _copy?.WasChangedSince?.Invoke() == true || _earlier?.Exists(static copy => copy.WasChangedSince?.Invoke() == true) == true;

    /// <summary>Records a successful write. A background loop is then as good as new; a running call may still have the object.</summary>
    public void Saved()
    {
        if (!IsRunning) Reset();
    }

    /// <summary>Records that the call itself has asked for a new object.</summary>
    public void Reset()
    {
        Release();
        (_copy, _earlier, _hasLostChanges, HasLostEvents) = (null, null, false, false);
    }

    /// <summary>Leaves the <see cref="StateCopy.Holders"/>.</summary>
    public void Release()
    {
        if (_holds) _copy!.Holders--;
        _holds = false;
    }
}

/// <summary>The life of one object of a state, until a read, a clear or the rollback of a handler replaces it.</summary>
internal sealed class StateCopy
{
    private StateUse? _first;
    private StateCopy? _restored;
    private bool _hasSeveralUsers, _hadUnsavedChanges;

    /// <summary>The running calls and background loops that have accessed the object.</summary>
    public int Holders { get; set; }

    /// <summary>Whether the replacement has dropped changes, or a later one those that a rollback had kept.</summary>
    public bool HadUnsavedChanges
    {
        get
        {
            for (StateCopy? copy = this; copy is not null; copy = copy._restored)
                if (copy._hadUnsavedChanges) return true;
            return false;
        }

        set => _hadUnsavedChanges = value;
    }

    /// <summary>After the replacement: whether a call has changed the old object through a reference that it kept.</summary>
    public Func<bool>? WasChangedSince { get; set; }

    /// <summary>Begins the life of the object that a rollback makes. It has the unsaved changes of this one's users.</summary>
    public StateCopy Restore() => _restored = new StateCopy { _hasSeveralUsers = true };

    /// <summary>Records a user of the object.</summary>
    public void Add(StateUse use) => _hasSeveralUsers |= (_first ??= use) != use;

    /// <summary>Whether any other call has accessed the object.</summary>
    public bool IsUsedBeside(StateUse use) => _hasSeveralUsers || (_first ?? use) != use;
}
