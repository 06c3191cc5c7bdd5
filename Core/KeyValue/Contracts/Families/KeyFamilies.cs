namespace Quorleans.KeyValue;

/// <summary>All families of reserved keys. docs/internals/changes.md has the recipe for a new one.</summary>
internal static class KeyFamilies
{
    // The initializers below fill it, so it comes first. A longer prefix must precede a shorter one that it begins with.
    private static readonly List<KeyFamily> Rows = [];

    /// <summary>Grain states, and the parts of large ones.</summary>
    public static KeyFamily States { get; } =
        Add(new("$grains/", InBackup.Saved, InArchive.Saved, InGrainRestore.Rewound, AfterLoss.Repaired, OnFullDisk.Clears));

    /// <summary>Orleans' reminders.</summary>
    public static KeyFamily Reminders { get; } =
        Add(new("$reminders/", InBackup.Saved, InArchive.Saved, InGrainRestore.Rewound, AfterLoss.Copied, OnFullDisk.Deletions));

    /// <summary>The marks that keep an import from bringing an item back.</summary>
    public static KeyFamily ImportMarks { get; } =
        Add(new("$imported/", InBackup.Saved, InArchive.Saved, InGrainRestore.Untouched, AfterLoss.Copied, OnFullDisk.Deletions));

    /// <summary>The catalogs of classes.</summary>
    public static KeyFamily Shapes { get; } =
        Add(new("$shapes/", InBackup.Merged, InArchive.Saved, InGrainRestore.Untouched, AfterLoss.Copied, OnFullDisk.Deletions));

    /// <summary>The locks of the silos that build or sweep an index.</summary>
    public static KeyFamily IndexLocks { get; } =
        Add(new("$index/lock/", InBackup.Omitted, InArchive.Omitted, InGrainRestore.Untouched, AfterLoss.Dropped, OnFullDisk.Deletions));

    /// <summary>Indexes. Their entries name versions, which a backup does not keep, so the silos build them again.</summary>
    public static KeyFamily Indexes { get; } =
        Add(new("$index/", InBackup.Omitted, InArchive.Saved, InGrainRestore.Adjusted, AfterLoss.Dropped, OnFullDisk.WithClears));

    /// <summary>The queues of streams. A grain's restore adds dead letters for the events that were under way.</summary>
    public static KeyFamily Streams { get; } =
        Add(new("$streams/", InBackup.Saved, InArchive.Saved, InGrainRestore.Adjusted, AfterLoss.Repaired, OnFullDisk.Deletions));

    /// <summary>The grain classes that events must wait for, after a restore has dropped <see cref="Members"/>.</summary>
    public static KeyFamily Subscribers { get; } =
        Add(new("$subscribers/", InBackup.Saved, InArchive.Saved, InGrainRestore.Untouched, AfterLoss.Copied, OnFullDisk.Deletions));

    /// <summary>Events before their queue. A backup's have most likely entered it since, and no inbox would know a second copy.</summary>
    public static KeyFamily Outboxes { get; } =
        Add(new("$outbox/", InBackup.Saved, InArchive.Saved, InGrainRestore.Untouched, AfterLoss.Dropped, OnFullDisk.Deletions));

    /// <summary>Events that wait for their time. Unlike an outbox's, those of a backup may well be waiting still.</summary>
    public static KeyFamily TimedEvents { get; } =
        Add(new("$timed/", InBackup.Saved, InArchive.Saved, InGrainRestore.Untouched, AfterLoss.Copied, OnFullDisk.Deletions));

    /// <summary>The holds on outbox entries whose state is not committed yet.</summary>
    public static KeyFamily OutboxHolds { get; } =
        Add(new("$outbox-holds/", InBackup.Saved, InArchive.Saved, InGrainRestore.Untouched, AfterLoss.Copied, OnFullDisk.Deletions));

    /// <summary>The events that each state has handled.</summary>
    public static KeyFamily Inboxes { get; } =
        Add(new("$inbox/", InBackup.Saved, InArchive.Saved, InGrainRestore.Untouched, AfterLoss.Copied, OnFullDisk.Deletions));

    /// <summary>The entries of the distributed cache.</summary>
    public static KeyFamily Cache { get; } =
        Add(new("$cache/", InBackup.Saved, InArchive.Saved, InGrainRestore.Untouched, AfterLoss.Copied, OnFullDisk.Deletions));

    /// <summary>The key rings of Data Protection.</summary>
    public static KeyFamily DataProtection { get; } =
        Add(new("$data-protection/", InBackup.Saved, InArchive.Saved, InGrainRestore.Untouched, AfterLoss.Copied, OnFullDisk.Deletions));

    /// <summary>The leases of Orleans' lease provider.</summary>
    public static KeyFamily Leases { get; } =
        Add(new("$leases/", InBackup.Saved, InArchive.Saved, InGrainRestore.Untouched, AfterLoss.Copied, OnFullDisk.Deletions));

    /// <summary>Membership tables and the classes of each silo. In another cluster they would name dead processes.</summary>
    public static KeyFamily Members { get; } =
        Add(new("$members/", InBackup.Omitted, InArchive.Omitted, InGrainRestore.Untouched, AfterLoss.Dropped, OnFullDisk.Deletions));

    /// <summary>The journals of MapReduce jobs, whose files and processes no restore brings back.</summary>
    public static KeyFamily Jobs { get; } =
        Add(new("$mr/", InBackup.Omitted, InArchive.Omitted, InGrainRestore.Untouched, AfterLoss.Dropped, OnFullDisk.Deletions));

    /// <summary>The list of these jobs.</summary>
    public static KeyFamily JobList { get; } =
        Add(new("$mr-jobs/", InBackup.Omitted, InArchive.Omitted, InGrainRestore.Untouched, AfterLoss.Dropped, OnFullDisk.Deletions));

    /// <summary>The schedule of one cluster's backups.</summary>
    public static KeyFamily BackupSchedule { get; } =
        Add(new("$backup/", InBackup.Omitted, InArchive.Omitted, InGrainRestore.Untouched, AfterLoss.Dropped, OnFullDisk.Deletions));

    /// <summary>The ranges that one cluster has lost.</summary>
    public static KeyFamily Losses { get; } =
        Add(new("$loss/", InBackup.Omitted, InArchive.Omitted, InGrainRestore.Untouched, AfterLoss.Dropped, OnFullDisk.Deletions));

    /// <summary>The writers and tails of one cluster. Only <see cref="ArchivedKeys.Mark"/> is archived.</summary>
    public static KeyFamily Archive { get; } =
        Add(new("$archive/", InBackup.Omitted, InArchive.Omitted, InGrainRestore.Untouched, AfterLoss.Dropped, OnFullDisk.Deletions));

    /// <summary>The items of <see cref="TimesToLive"/>. A store has them only if an early release has restored a backup.</summary>
    public static KeyFamily Lifetimes { get; } =
        Add(new("$ttl/", InBackup.Saved, InArchive.Saved, InGrainRestore.Untouched, AfterLoss.Dropped, OnFullDisk.Deletions));

    /// <summary>The keys of applications, and the reserved ones of later releases.</summary>
    public static KeyFamily Other { get; } =
        new("", InBackup.Saved, InArchive.Saved, InGrainRestore.Untouched, AfterLoss.Copied, OnFullDisk.Deletions);

    /// <summary>All families but <see cref="Other"/>.</summary>
    public static IReadOnlyList<KeyFamily> All => Rows;

    public static KeyFamily Of(ReadOnlySpan<byte> key)
    {
        if (key is not [(byte)'$', ..]) return Other;
        foreach (KeyFamily family in Rows)
        {
            if (key.StartsWith(family.Prefix)) return family;
        }

        return Other;
    }

    private static KeyFamily Add(KeyFamily family)
    {
        Rows.Add(family);
        return family;
    }
}
