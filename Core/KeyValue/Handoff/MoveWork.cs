namespace Quorleans.KeyValue.Handoff;

/// <summary>A driver's memory of one move, which avoids repeated steps. It may be lost at any time.</summary>
/// <param name="move">The move.</param>
internal sealed class MoveWork(ShardMove move)
{
    /// <summary>Never.</summary>
    public const long Never = long.MinValue / 2;

    public ShardMove Move { get; } = move;

    /// <summary>Whether the controller no longer orders this move, but its data is not yet cleaned up.</summary>
    public bool IsLeftover { get; set; }

    /// <summary>The last step or report that was sent, and the time.</summary>
    public (HandoffKind Kind, int Attempt, long Number) Sent { get; set; }

    public long SentAtMs { get; set; } = Never;

    public long AskedAtMs { get; set; } = Never;

    /// <summary>Whether an answer is awaited.</summary>
    public bool IsAsking { get; set; }

    /// <summary>Destination: the earliest time of the next request.</summary>
    public long NextPullMs { get; set; } = Never;

    /// <summary>Destination: the end of the pause after a chunk, at which the next one is due.</summary>
    public long RestsUntilMs { get; set; } = Never;

    /// <summary>Destination: the time at which it asks again from the applied state, after its group has refused a step.</summary>
    public long? RewindsAtMs { get; set; }

    /// <summary>Destination: the position of the next request, which is ahead of the applied state.</summary>
    public ImportStage Stage { get; set; }

    public int Attempt { get; set; }

    public long Start { get; set; }

    public long Next { get; set; }

    public ReadOnlyMemory<byte> Position { get; set; }

    /// <summary>Destination: whether the copy's last chunk was proposed.</summary>
    public bool IsCopied { get; set; }

    /// <summary>Destination: the size of the last chunk, as a multiple of the usual one.</summary>
    public int ChunkScale { get; set; } = 1;

    /// <summary>Destination: whether the last delta was a large one, so that more will follow.</summary>
    public bool IsFullDelta { get; set; }

    /// <summary>Destination: the last progress of the applied state, and its time.</summary>
    public long Applied { get; set; } = -1;

    public long AppliedAtMs { get; set; }

    /// <summary>Source: the number of the destination's requests, and the time of the last one.</summary>
    public long PeerAsked { get; set; } = -1;

    public long PeerAskedAtMs { get; set; } = Never;

    /// <summary>Source: the lag at the last sample, and its time.</summary>
    public long LagBytes { get; set; }

    public long RecordedBytes { get; set; }

    public long LagAtMs { get; set; } = Never;

    /// <summary>Source: whether the lag of this attempt was long at any time after the copy.</summary>
    public bool HadLongLag { get; set; }

    public int SlowMs { get; set; }

    /// <summary>Destination: whether the source has reported progress since the pending request was sent.</summary>
    public bool IsPoked { get; set; }

    /// <summary>Destination: whether the source has stopped serving the shard. A copy that begins again then makes no pauses.</summary>
    public bool IsFrozen { get; set; }

    /// <summary>Destination: the failures for which the alarm was raised.</summary>
    public int Alarmed { get; set; }

    /// <summary>Whether a step or report is due: it is not the last one, or that was too long ago.</summary>
    public bool IsDue(HandoffKind kind, int attempt, long number, long nowMs, int retryMs)
    {
        (HandoffKind, int, long) step = (kind, attempt, number);
        if (step == Sent && nowMs - SentAtMs < retryMs) return false;
        Sent = step;
        SentAtMs = nowMs;
        return true;
    }
}
