namespace Quorleans.Raft.Node;

/// <summary>Reads the parts of a fetch on other threads. The replica gets the fetch back in a turn after the last part.</summary>
internal interface IFetchScheduler
{
    void Start(PendingFetch fetch);
}
