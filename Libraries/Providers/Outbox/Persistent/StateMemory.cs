using System.Runtime.CompilerServices;
using Orleans.Core;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Outbox.Persistent;

/// <summary>The object of a state in an activation, and the calls that have accessed it.</summary>
/// <remarks>Before the state's first event it only takes notes: that event may belong to a change which a read has dropped.</remarks>
internal sealed class StateMemory<T>(StateStorageBridge<T> bridge, QuorleansGrainStorage storage, GrainId grain, string name) : StateUsers
{
    private const int MostPlainBytes = 64 << 10;
    private StateCopy _copy = new();
    private Func<bool>? _wasFirstChanged;
    private StateImage? _last;
    private Replacement? _replacement;
    private (bool Waits, int? Turn) _write;
    private (StateUse Use, ReadOnlyMemory<byte>? Content)? _before;

    /// <summary>The state that the application's factory has created.</summary>
    public StateStorageBridge<T> Bridge => bridge;

    public QuorleansGrainStorage Storage => storage;

    public StateKey Key => field ??= storage.KeyOf(grain, name);

    /// <summary>Whether the state has used its outbox or inbox.</summary>
    public bool HasMail { get; set; }

    /// <summary>The last operation in Orleans' own queue.</summary>
    public Task Passed { get; private set; } = Task.CompletedTask;

    /// <summary>Whether the grain has changed the object from before a rollback, through a reference in one of its fields.</summary>
    public bool HasStaleChanges => _wasFirstChanged?.Invoke() == true;

    /// <summary>The object. Orleans refuses an access from outside a grain.</summary>
    public T Value
    {
        get => _replacement is null ? bridge.State! : Observe(_replacement);
        set
        {
            bridge.State = value;
            _replacement?.Known = value;
        }
    }

    /// <summary>Records that the running call accesses the object; returns null outside a call.</summary>
    public StateUse? Access(out T value)
    {
        value = Value;
        int users = Running;
        StateUse? use = GrainCall.Current?.UseOf(this) ?? (HasMail ? new StateUse(null) : null);
        if (_before?.Use != use) _before = null;
        if (_write.Waits && Running > users)
        {
            // The waiting write has not serialized the state yet. It needs this content if the new call withdraws its change.
            if (_write.Turn == Task.CurrentId) _before = (use!, HasMail ? Image()?.Content : storage.TrySerialize(value, MostPlainBytes));
            _write = default;
        }

        use?.Access(_copy);
        return use;
    }

    /// <summary>Records a write that begins directly after this turn.</summary>
    public void ExpectWrite() => _write = (true, Task.CurrentId);

    /// <summary>The content before a call's first access, if it is known and nothing else has happened since.</summary>
    public ReadOnlyMemory<byte>? TakeContentBefore(StateUse? use)
    {
        ReadOnlyMemory<byte>? content = _before?.Use == use ? _before?.Content : null;
        _before = null;
        return content;
    }

    /// <summary>Leaves an operation to Orleans.</summary>
    public Task Pass(StateOperation kind, CancellationToken cancellationToken)
    {
        (T value, _before) = (Value, null);
        if (kind != StateOperation.Write)
        {
            GrainCall.Current?.UseOf(this).Reset();
            _replacement ??= new() { Known = value };
            if (kind == StateOperation.Clear && _copy.Holders > 0) _replacement.Cleared = new(value, null);
        }
        else if (Passed.IsCompleted)
        {
            ExpectWrite();
        }

        return Passed = StateBridge<T>.RunAsync(bridge, kind, cancellationToken);
    }

    /// <summary>The image of the object. It is the same instance until a field changes.</summary>
    public StateImage? Image() => _last = ImageOf(Value, _last);

    /// <summary>Serializes the object for a write.</summary>
    public PreparedWrite Prepare(bool needsImage, out StateImage? image)
    {
        T value = Value;
        image = needsImage && _last?.Shows(value) == true ? _last : null;
        PreparedWrite write = storage.Prepare(Key, value, bridge.Etag);
        image?.Follow(value);
        _last = image ??= needsImage && write.Error is null ? new(value, write.Content) : null;
        return write;
    }

    /// <summary>Frees the last image.</summary>
    public void Rest() => _last = null;

    /// <summary>Takes the new object of a read or a clear.</summary>
    /// <param name="caller">The call that has asked for it.</param>
    /// <param name="kept">Returns the content whose loss harms no call.</param>
    public void Adopt(T value, StateUse caller, Func<StateImage?> kept)
    {
        T old = Value;
        (Value, _wasFirstChanged, _before) = (value, null, null);
        if (_copy.IsUsedBeside(caller)) Retire(old, last => !StateImage.AreEqual(last, kept()));
        _copy = new();
    }

    /// <summary>Goes back to an earlier content.</summary>
    /// <param name="image">The content.</param>
    /// <param name="dropsChanges">Whether it lacks changes of other calls. Their writes must then fail, also after a read.</param>
    public void Restore(StateImage image, bool dropsChanges)
    {
        T old = Value;
        (Value, _before) = (storage.Deserialize<T>(image.Content!.Value), null);
        Retire(old, _ => dropsChanges);
        _wasFirstChanged ??= _copy.WasChangedSince;
        _copy = _copy.Restore();
    }

    // The provider replaces the object on another thread, so the next access finds out.
    private T Observe(Replacement replacement)
    {
        bool hasEnded = Passed.IsCompleted;
        T value = bridge.State!;
        if (!RuntimeHelpers.Equals(value, replacement.Known))
        {
            if (HasMail || _copy.Holders > 0)
                Retire(replacement.Known, last => !StateImage.AreEqual(last, replacement.Cleared ?? ImageOf(value, null)));
            (_copy, replacement.Known) = (new(), value);
        }

        if (hasEnded) _replacement = null;
        return value;
    }

    private void Retire(T old, Func<StateImage?, bool> dropsChanges)
    {
        StateImage? last = ImageOf(old, _last);
        _copy.HadUnsavedChanges = dropsChanges(last);
        _copy.WasChangedSince = () => !StateImage.AreEqual(last, ImageOf(old, last));
    }

    private StateImage? ImageOf(T value, StateImage? earlier)
    {
        if (earlier?.Shows(value) == true) return earlier;
        if (!HasMail) return new(value, null);
        try
        {
            return new(value, storage.Serialize(Key, value, bridge.Etag));
        }
        catch (Exception)
        {
            // A write of this content reports the error.
            return null;
        }
    }

    /// <summary>The reads and clears in Orleans' own queue.</summary>
    private sealed class Replacement
    {
        /// <summary>The object at the last access.</summary>
        public required T Known { get; set; }

        /// <summary>The content that the caller of a clear wants to remove.</summary>
        public StateImage? Cleared { get; set; }
    }
}
