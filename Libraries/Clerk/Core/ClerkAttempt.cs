using System.ComponentModel;

namespace Quorleans.Clerk;

/// <summary>The content of an attempt.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum AttemptKind
{
    /// <summary>A batch of writes, which the leader logs.</summary>
    Write,

    /// <summary>A batch of reads.</summary>
    Read,

    /// <summary>An empty batch of reads. If the answer names no other leader, the replica leads. It also contains the group's log time.</summary>
    Probe,

    /// <summary>A query to the shard controller for the map of shards.</summary>
    Map,
}

/// <summary>
/// One message to one replica. The adapter sends it and reports its outcome once, however late, by
/// <see cref="ClerkCore.OnReply"/> or <see cref="ClerkCore.OnFailed"/>.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ClerkAttempt
{
    internal ClerkAttempt(long id, AttemptKind kind, GroupState group, Replica replica, byte[] payload, ClerkOperation[] operations, long sentMs)
    {
        Id = id;
        Kind = kind;
        Group = group;
        Replica = replica;
        Payload = payload;
        Operations = operations;
        SentMs = sentMs;
    }

    /// <summary>The number of the attempt, ascending within a Clerk.</summary>
    public long Id { get; }

    /// <summary>The kind of its content.</summary>
    public AttemptKind Kind { get; }

    /// <summary>Whether the payload is a batch of reads.</summary>
    public bool IsQuery => Kind != AttemptKind.Write;

    /// <summary>The replica's address, <c>group/node</c>.</summary>
    public string Target => Replica.Address;

    /// <summary>The node of that replica.</summary>
    public string Node => Replica.Node;

    /// <summary>The route that the adapter chose for the attempt; the core only compares it.</summary>
    public object? Route { get; set; }

    /// <summary>The old name of <see cref="Route"/>.</summary>
    [Obsolete("Use Route.")]
    public object? Way
    {
        get => Route;
        set => Route = value;
    }

    /// <summary>The encoded batch. It must not be changed.</summary>
    public byte[] Payload { get; }

    /// <summary>The number of its operations.</summary>
    public int Count => Operations.Length;

    /// <summary>The time of sending, in the driver's milliseconds.</summary>
    public long SentMs { get; }

    /// <summary>The call that it shares with other attempts; null if it is sent alone.</summary>
    public ClerkCall? Call { get; internal set; }

    /// <summary>The group's name.</summary>
    public string GroupName => Group.Name;

    internal GroupState Group { get; }

    internal Replica Replica { get; }

    internal ClerkOperation[] Operations { get; }

    // Whether the answer may be that to a second copy. A refusal then proves nothing about the first copy.
    internal bool MayBeCopy;

    // Whether the Clerk still waits for an answer.
    internal bool IsLive;

    // The attempt counts for the limit of batches in flight.
    internal bool HoldsSlot;
    internal bool IsEnded;
    internal ClerkAttempt? Next;
    internal ClerkAttempt? Previous;
}
