namespace Quorleans.Raft.Storage;

/// <summary>A segment file, in use or free.</summary>
internal sealed class LogSegment(IDiskFile file, int number, long size)
{
    internal IDiskFile File { get; } = file;

    internal int Number { get; } = number;

    internal long Size { get; } = size;

    /// <summary>The generation of its current use; 0 if it is free.</summary>
    internal long Generation { get; set; }

    /// <summary>The sequence number of its first batch.</summary>
    internal long FirstSequence { get; set; }

    /// <summary>The position of the next batch.</summary>
    internal long End { get; set; }

    internal long Remaining => Size - End;

    /// <summary>The encoded bytes of its live entries, after the last closed batch.</summary>
    internal long LiveBytes { get; set; }

    /// <summary>
    /// The live bytes that the batch being built makes obsolete. They count as live until the batch is closed, because it may not become durable.
    /// </summary>
    internal long DyingBytes { get; set; }
}
