namespace Quorleans.Raft;

/// <summary>
/// Reads of items for one request. From its creation until it is disposed, none of the request's keys is evicted. A key that is written
/// meanwhile therefore stays in memory, where it hides the older item that the fetch has read.
/// </summary>
internal interface IFetch : IDisposable
{
    /// <summary>The number of parts, which may be read in parallel; at least 1.</summary>
    int Parts { get; }

    /// <summary>The number of keys that it keeps in memory.</summary>
    int Keys { get; }

    /// <summary>Reads a part. Called on another thread.</summary>
    void Read(int part);

    /// <summary>Puts the items into memory. Called on the loop after all parts were read.</summary>
    void Accept();
}

/// <summary>
/// A checkpoint. <see cref="ISnapshotView.WriteTo"/> writes the changed items to durable files, and then the manifest to the stream.
/// Afterwards the loop calls either <see cref="Complete"/> or <see cref="Abort"/>.
/// </summary>
internal interface ICheckpoint : ISnapshotView
{
    /// <summary>Adds the written files to the state, after the manifest has become durable.</summary>
    /// <returns>A reference to the files that the manifest names.</returns>
    ISnapshotFiles Complete();

    /// <summary>Drops the written files. The next checkpoint writes their changes again.</summary>
    void Abort();
}

/// <summary>A merge of files. It is disposed on the loop, whether it was completed or not.</summary>
internal interface IMerge : IDisposable
{
    /// <summary>Writes the merged file. Called on another thread.</summary>
    void Run(CancellationToken cancellationToken);

    /// <summary>Replaces the inputs in the current state. They stay on disk as long as a manifest names them.</summary>
    void Complete();
}

/// <summary>A check of a part of the files. It keeps them on disk until it is disposed. For one thread at a time.</summary>
internal interface IScrub : IDisposable
{
    /// <summary>Checks about this many more bytes, on another thread. Damage is reported to the <see cref="IDiskHost"/>, too.</summary>
    /// <returns>Whether all of the part has passed.</returns>
    bool Check(long bytes);
}

/// <summary>
/// The files that a manifest names, as one sequence of bytes. Each reference is disposed once. A file is deleted when no reference to it
/// is left. Thread-safe.
/// </summary>
internal interface ISnapshotFiles : IDisposable
{
    /// <summary>The length of the sequence in bytes.</summary>
    long Length { get; }

    /// <summary>Whether a read has found damage in them.</summary>
    bool IsDamaged { get; }

    /// <summary>Adds a reference.</summary>
    /// <returns>This object.</returns>
    ISnapshotFiles Retain();

    /// <summary>Reads bytes for a follower. The read ends where the follower may want to skip ahead.</summary>
    /// <returns>At least one byte and at most <paramref name="mostBytes"/>; none at the end.</returns>
    byte[] Read(long offset, int mostBytes);
}

/// <summary>The files of a leader's manifest while they arrive. For one thread at a time, which is not the loop's.</summary>
internal interface IIncomingFiles : IDisposable
{
    /// <summary>The length of the leader's <see cref="ISnapshotFiles"/>.</summary>
    long Length { get; }

    /// <summary>The offset of the next byte that this replica needs; <see cref="Length"/> if it has all.</summary>
    long Next { get; }

    /// <summary>Stores the bytes at <see cref="Next"/>.</summary>
    void Write(ReadOnlySpan<byte> bytes);

    /// <summary>Makes the files durable, and writes this replica's own manifest.</summary>
    /// <returns>The state, for <see cref="IStateMachine.Install"/> or <see cref="IDiskState.Discard"/>.</returns>
    object Finish(Stream manifest, CancellationToken cancellationToken);

    /// <summary>Returns a reference to the parts that are complete, so that the next transfer need not repeat them.</summary>
    ISnapshotFiles Salvage();
}
