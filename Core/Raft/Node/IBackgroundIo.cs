namespace Quorleans.Raft.Node;

/// <summary>Runs a replica's file I/O on other threads, and the completion of each piece on the loop.</summary>
internal interface IBackgroundIo
{
    /// <summary>Runs file I/O.</summary>
    /// <param name="work">The work.</param>
    /// <param name="failed">Creates the completion for an exception of the work.</param>
    /// <param name="writes">Whether a failure of the disk stops the node.</param>
    void RunAside(Func<CancellationToken, Completion> work, Func<Exception, Completion> failed, bool writes = true);

    /// <summary>Runs a merge, which may take minutes, like <see cref="RunAside"/>.</summary>
    void RunMerge(Func<CancellationToken, Completion> work, Func<Exception, Completion> failed);

    /// <summary>Runs a deletion, because deleting a file of gigabytes takes long. May be called on any thread.</summary>
    void DeleteAside(Action delete);
}

/// <summary>The end of background work. The loop calls one of the two actions, or neither if the node has stopped.</summary>
/// <param name="Run">Handles the result. An exception stops the replica.</param>
/// <param name="Cancel">Releases the work's resources, because the replica has failed for the given reason.</param>
internal sealed record Completion(Action Run, Action<string> Cancel);
