namespace Quorleans.KeyValue.Store;

/// <summary>
/// The recent changes of one shard in one replica. Each revision of a shard is one change. A change is therefore found by its revision, and a missing
/// one is detected.
/// </summary>
internal sealed class ChangeTrail
{
    private long[] _places = new long[4]; // by revision, modulo the length, which is a power of two

    /// <summary>The oldest revision whose change is available; one above <see cref="Last"/> if there is none.</summary>
    public long First { get; private set; } = 1;

    /// <summary>The newest known revision.</summary>
    public long Last { get; private set; }

    /// <summary>Whether the replica serves the shard.</summary>
    public bool IsServed { get; set; }

    /// <summary>Whether the replica has ever served the shard. Until then, its changes belong to an incomplete copy.</summary>
    public bool WasServed { get; set; }

    /// <summary>Whether the change after a revision is available.</summary>
    public bool HasNext(long revision) => WasServed && First <= revision + 1 && revision < Last;

    /// <summary>The position of an available change.</summary>
    public long PlaceOf(long revision) => _places[revision & (_places.Length - 1)];

    /// <summary>Adds a change. If it does not follow the last one, all earlier ones are dropped.</summary>
    public void Add(long revision, long place)
    {
        if (revision != Last + 1) First = revision;
        Last = revision;
        if (Last - First >= _places.Length) Grow();
        _places[revision & (_places.Length - 1)] = place;
    }

    /// <summary>Removes the oldest change, if it is at this position.</summary>
    public void Remove(long revision, long place)
    {
        if (revision == First && revision <= Last && PlaceOf(revision) == place) First++;
    }

    /// <summary>Sets the shard's revision. Changes that lead to another revision are dropped.</summary>
    public void Stand(long revision)
    {
        if (revision != Last) (First, Last) = (revision + 1, revision);
    }

    private void Grow()
    {
        long[] places = new long[2 * _places.Length];
        for (long revision = First; revision < Last; revision++) places[revision & (places.Length - 1)] = PlaceOf(revision);
        _places = places;
    }
}
