using System.Text;

namespace Quorleans.KeyValue;

/// <summary>The treatment of a family in a backup, and in its restore.</summary>
internal enum InBackup
{
    Saved,

    /// <summary>Silos write such keys when they start. So a store that has them counts as empty, and the backup's replace them.</summary>
    Merged,

    Omitted,
}

/// <summary>The treatment of a family in the archive. The store's tails follow it, so a change needs a cluster version.</summary>
internal enum InArchive
{
    Saved,
    Omitted,
}

/// <summary>The treatment of a family when some grains are restored into a running cluster.</summary>
internal enum InGrainRestore
{
    /// <summary>The keys of these grains get their earlier content.</summary>
    Rewound,

    /// <summary>The keys are not rewound, but changed so that they fit the rewound ones.</summary>
    Adjusted,

    Untouched,
}

/// <summary>The treatment of a family's lost keys by <c>accept-loss --from</c>.</summary>
internal enum AfterLoss
{
    /// <summary>The backup's keys are written as they are.</summary>
    Copied,

    /// <summary>The keys depend on each other. Their owner selects those of the backup, and makes the rest consistent.</summary>
    Repaired,

    /// <summary>The backup's keys are not used.</summary>
    Dropped,
}

/// <summary>The writes to a family that a full disk accepts.</summary>
internal enum OnFullDisk
{
    Deletions,

    /// <summary>Also a clear: the record of a cleared state replaces an existing record.</summary>
    Clears,

    /// <summary>Also the puts in the transaction of a clear, which replace the state's former entries.</summary>
    WithClears,
}

/// <summary>A row of <see cref="KeyFamilies"/>: the keys with one prefix, and their treatment by each operation on the store.</summary>
internal sealed record KeyFamily(
    string Name, InBackup Backup, InArchive Archive, InGrainRestore GrainRestore, AfterLoss Loss, OnFullDisk FullDisk)
{
    private readonly byte[] _prefix = Encoding.ASCII.GetBytes(Name);

    /// <summary>The bytes of <see cref="Name"/>, with which all its keys begin.</summary>
    public ReadOnlySpan<byte> Prefix => _prefix;

    public KeyRange Range => KeyRange.OfPrefix(_prefix);

    /// <inheritdoc/>
    public override string ToString() => Name;
}
