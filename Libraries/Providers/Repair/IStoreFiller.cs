namespace Quorleans.Providers.Repair;

/// <summary>Writes many items concurrently. Its errors say how to continue.</summary>
internal interface IStoreFiller
{
    /// <summary>Whether an item replaces the value of an existing key. Otherwise such a key is an error.</summary>
    bool Replaces { get; }

    /// <summary>Calls a function that adds the items, and waits until all are written.</summary>
    Task FillAsync(Func<Task> addAll);

    /// <summary>Begins to write an item.</summary>
    Task AddAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, long? timeToLiveMs, CancellationToken cancellationToken);
}
