using System.Runtime.CompilerServices;
using Orleans.Core;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Outbox;

/// <summary>The object of a state in an activation. It is replaced only between two turns of the grain.</summary>
internal sealed class StateMemory<T>(IStorage<T> inner, QuorleansGrainStorage storage, StateKey key)
{
    // The provider replaces Orleans' object on another thread, so the grain keeps the old one until the operation has ended.
    private StrongBox<T>? _pinned;
    private Func<bool>? _wasFirstChanged;

    /// <summary>Whether the grain has changed the object from before a rollback, through a reference in one of its fields.</summary>
    public bool HasStaleChanges => _wasFirstChanged?.Invoke() == true;

    /// <summary>The life of the current object.</summary>
    public StateCopy Copy { get; private set; } = new();

    /// <summary>The object. Orleans refuses an access from outside a grain.</summary>
    public T Value
    {
        get
        {
            T value = inner.State!;
            return _pinned is null ? value : _pinned.Value!;
        }

        set
        {
            if (_pinned is null) inner.State = value;
            else _pinned.Value = value;
        }
    }

    /// <summary>Serializes the object.</summary>
    public StateImage? Image() => ImageOf(null);

    /// <summary>Begins a read or a clear.</summary>
    public void Pin() => _pinned = new(inner.State!);

    /// <summary>Ends a read or a clear that has failed.</summary>
    public void Unpin()
    {
        inner.State = _pinned!.Value!;
        _pinned = null;
    }

    /// <summary>Ends a read or a clear, and takes the provider's new object.</summary>
    /// <param name="caller">The call that has asked for it.</param>
    /// <param name="kept">Returns the content whose loss harms no call.</param>
    public void Adopt(StateUse caller, Func<StateImage?> kept)
    {
        T old = _pinned!.Value!;
        (_pinned, _wasFirstChanged) = (null, null);
        if (Copy.IsUsedBeside(caller)) Retire(old, last => !StateImage.AreEqual(last, kept()));
        Copy = new();
    }

    /// <summary>Goes back to an earlier content.</summary>
    /// <param name="image">The content.</param>
    /// <param name="dropsChanges">Whether it lacks changes of other calls. Their writes must then fail, also after a read.</param>
    public void Restore(StateImage image, bool dropsChanges)
    {
        T old = Value;
        Value = storage.Deserialize<T>(image.Content);
        Retire(old, _ => dropsChanges);
        _wasFirstChanged ??= Copy.WasChangedSince;
        Copy = Copy.Restore();
    }

    private void Retire(T old, Func<StateImage?, bool> dropsChanges)
    {
        StrongBox<T> retired = new(old);
        StateImage? last = ImageOf(retired);
        Copy.HadUnsavedChanges = dropsChanges(last);
        Copy.WasChangedSince = () => !StateImage.AreEqual(last, ImageOf(retired));
    }

    private StateImage? ImageOf(StrongBox<T>? retired)
    {
        try
        {
            return new StateImage(storage.Serialize(key, retired is null ? Value : retired.Value, inner.Etag));
        }
        catch (Exception)
        {
            // A write of this content reports the error.
            return null;
        }
    }
}
