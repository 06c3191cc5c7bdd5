using System.Runtime.ExceptionServices;
using Quorleans.Raft.Storage;

namespace Quorleans.Raft.Node;

/// <summary>A fetch from its start until its keys were used.</summary>
internal sealed class PendingFetch(IFetch fetch)
{
    private int _partsLeft = fetch.Parts;
    private volatile Exception? _failure;
    private bool _isReleased;

    /// <summary>The entry that needs it, or zero.</summary>
    internal LogIndex Index { get; init; }

    /// <summary>The read that needs it, or null.</summary>
    internal Query? Query { get; init; }

    /// <summary>The write that waits for it outside of the log, or null.</summary>
    internal Proposal? Proposal { get; init; }

    internal int Parts { get; } = fetch.Parts;

    internal int Keys { get; } = fetch.Keys;

    /// <summary>Whether the loop has handled its end.</summary>
    internal bool IsDone { get; private set; }

    internal Exception? Failure => _failure;

    /// <summary>Reads a part. Called on another thread.</summary>
    /// <returns>Whether it was the last one.</returns>
    internal bool Read(int part)
    {
        try
        {
            fetch.Read(part);
        }
        catch (Exception e)
        {
            if (_failure is null or FileUnavailableException) _failure = e;
        }

        return Interlocked.Decrement(ref _partsLeft) == 0;
    }

    /// <summary>Ends the fetch after its last part, and puts its items into memory unless a read has failed.</summary>
    /// <param name="isDamage">Whether <see cref="Failure"/> is due to a damaged block.</param>
    /// <returns>False if nobody waits for it any more.</returns>
    internal bool TryComplete(bool isDamage)
    {
        // A lack of file handles passes, and damage is repaired. Any other failure means that the replica cannot know the item.
        bool isFatal = _failure is not (null or FileUnavailableException) && !isDamage;
        if (_isReleased || isFatal)
        {
            Discard();
            if (_failure is not null) Proposal?.Abandon(_failure.Message);
            if (isFatal) ExceptionDispatchInfo.Throw(_failure!);
            return false;
        }

        IsDone = true;
        if (_failure is null) fetch.Accept();
        return true;
    }

    /// <summary>Ends the fetch after its last part, without using its items.</summary>
    internal void Discard()
    {
        (IsDone, _isReleased) = (true, true);
        fetch.Dispose();
    }

    /// <summary>Disposes the fetch as soon as no other thread reads for it.</summary>
    internal void Release()
    {
        if (!_isReleased && IsDone) fetch.Dispose();
        _isReleased = true;
    }
}
