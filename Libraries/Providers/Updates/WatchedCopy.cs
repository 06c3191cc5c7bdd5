using Quorleans.Providers.Outbox;

namespace Quorleans.Providers.Updates;

/// <summary>An object that <c>State</c> has returned. It finds out whether the application has changed a stored member of it.</summary>
/// <param name="content">The content from which the object was read.</param>
internal sealed class WatchedCopy<T>(CommittedState<T> committed, T value, ReadOnlyMemory<byte> content)
{
    private StateImage _fields = new(value, content);

    public T Value => value;

    /// <summary>Whether a check has changed the object itself, by a callback of the serializer. Later checks then prove nothing.</summary>
    public bool IsDisturbed { get; private set; }

    /// <summary>Whether a field has changed since the last call, and the object would not be stored as its content.</summary>
    public bool FindChange()
    {
        if (IsDisturbed || _fields.Shows(value)) return false;
        _fields = new(value, content);
        bool isChanged = DiffersWhenStored();
        IsDisturbed = !_fields.Shows(value);
        return isChanged;
    }

    // A getter that fills a cache changes a field, too. So the object is written and read back, which leaves only its stored members.
    // The same is done with the original content, before and after. If those two differ, the class makes up values, and nothing is proven.
    private bool DiffersWhenStored()
    {
        try
        {
            StateImage before = ReadBack(committed.Storage.Deserialize<T>(content)), now = ReadBack(value);
            return !StateImage.AreEqual(before, now) && StateImage.AreEqual(before, ReadBack(committed.Storage.Deserialize<T>(content)));
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The serializer also refuses an object with a filled cache that it cannot read back.
            return false;
        }
    }

    private StateImage ReadBack(T state)
    {
        ReadOnlyMemory<byte> written = committed.Storage.Serialize(committed.Key, state);
        return new(committed.Storage.Deserialize<T>(written), written);
    }
}
