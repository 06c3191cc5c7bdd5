namespace Quorleans.KeyValue.Runs;

/// <summary>A block of a run is damaged, missing or unreadable. The run cannot answer for the keys of that block.</summary>
internal sealed class RunDamagedException(string directory, string file, long offset, string reason, Exception? inner = null)
    : IOException($"The file '{Path.Combine(directory, file)}' is damaged at offset {offset}: {reason}.", inner)
{
    /// <summary>The name of the file.</summary>
    public string File { get; } = file;

    /// <summary>The position in the file at which the block or the failed read begins.</summary>
    public long Offset { get; } = offset;

    /// <summary>The run; null if it is being received.</summary>
    public Run? Run { get; set; }
}
