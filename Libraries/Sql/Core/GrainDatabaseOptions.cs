namespace Quorleans.Sql;

/// <summary>The limits of a <see cref="GrainDatabase"/>.</summary>
public sealed class GrainDatabaseOptions
{
    internal const int DefaultMebibytes = 256, LeastMebibytes = 64;

    /// <summary>
    /// The engine's memory, at least 64 MiB. It is outside .NET's heap and the store's budget. Larger tables stay on the disk, but a single
    /// row must fit twelve times. Default: 256 MiB.
    /// </summary>
    public long MemoryBytes { get; init; } = DefaultMebibytes << 20;

    /// <summary>The engine's threads. Default: 1.</summary>
    public int Threads { get; init; } = 1;

    /// <summary>The folder for the copy of the states. Keep it off the store's disk. Default: the folder for temporary files.</summary>
    public string? Folder { get; init; }

    /// <summary>Whether damaged and binary states are left out and counted. Default: false, they fail the opening.</summary>
    public bool SkipUnreadable { get; init; }

    /// <summary>The most open databases of one provider in a silo, including this one. Default: 1.</summary>
    public int MaxOpen { get; init; } = 1;
}
