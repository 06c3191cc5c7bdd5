namespace Quorleans.Providers.Storage;

/// <summary>The share of one write in a <see cref="WriteLimiter"/>, from its serialization until it is disposed.</summary>
/// <remarks>
/// The size of a state is unknown until it is serialized. So the serializer asks before its buffer grows, and after a refusal it only
/// counts the bytes. The write then waits for that size, and serializes the state again (decision 0079).
/// </remarks>
internal sealed class WriteTurn(WriteLimiter limiter) : IDisposable
{
    /// <summary>The size up to which a state is serialized without asking, and keeps its bytes while it waits.</summary>
    public const int SmallBytes = 64 << 10;

    private bool _hasWaited;

    /// <summary>The write that this thread is serializing, if it can wait or has waited; otherwise null.</summary>
    [field: ThreadStatic]
    public static WriteTurn? Serializing { get; private set; }

    /// <summary>The bytes that the limiter has granted. Only the limiter sets them.</summary>
    public long Share { get; set; }

    /// <summary>The size of a state that was counted or dropped for lack of a share; otherwise 0.</summary>
    public long NeededBytes { get; private set; }

    /// <summary>Serializes a state, unless it is large and the limiter has no room. After the wait it always does.</summary>
    /// <returns>Null if the write must wait for <see cref="NeededBytes"/>.</returns>
    public PreparedWrite? TryPrepare<T>(T state, Func<T, PreparedWrite> prepare)
    {
        WriteTurn? outer = Serializing;
        Serializing = this;
        PreparedWrite write;
        try
        {
            write = prepare(state);
        }
        finally
        {
            Serializing = outer;
        }

        if (_hasWaited) return write;

        // Another serializer than the provider's own has not asked, so its bytes are dropped here.
        int bytes = write.Content.Length;
        if (NeededBytes == 0 && bytes > SmallBytes && !limiter.TryResize(this, bytes)) NeededBytes = bytes;
        return NeededBytes == 0 ? write : null;
    }

    /// <summary>Whether the serializer may take a buffer of some size now.</summary>
    public bool TryGrow(long bytes) => _hasWaited || bytes <= Math.Max(SmallBytes, Share) || limiter.TryResize(this, bytes);

    /// <summary>Records that the serializer has only counted the state.</summary>
    public void Defer(long bytes) => NeededBytes = bytes;

    /// <summary>Waits until the state that <see cref="TryPrepare"/> has left out may be serialized.</summary>
    public ValueTask WaitToSerializeAsync(StateKey key, CancellationToken cancellationToken)
    {
        _hasWaited = true;
        return limiter.WaitAsync(this, key, NeededBytes, isSerialized: false, cancellationToken);
    }

    /// <summary>Waits until a serialized state may be sent.</summary>
    /// <exception cref="QuorleansStorageException">Too many serialized bytes are waiting.</exception>
    public ValueTask WaitToSendAsync(StateKey key, int bytes, CancellationToken cancellationToken) =>
        limiter.WaitAsync(this, key, bytes, isSerialized: true, cancellationToken);

    /// <summary>Returns the share.</summary>
    public void Dispose() => limiter.TryResize(this, 0);
}
