using System.Buffers.Binary;
using System.ComponentModel;
using System.Globalization;

namespace Quorleans.KeyValue;

/// <summary>
/// The kind of an operation. The numbers are part of logs and messages and never change. Reads are 16 to 31. <see cref="OperationTable"/> describes each.
/// </summary>
public enum OperationKind : byte
{
    /// <summary>No operation; never encoded.</summary>
    None = 0,

    /// <summary>Sets a key.</summary>
    Put = 1,

    /// <summary>Appends bytes to a key's value, or to the empty value if there is none.</summary>
    Append = 2,

    /// <summary>Removes a key.</summary>
    Delete = 3,

    /// <summary>Sets a key only if its version is the expected one; expected 0: only if the key is missing.</summary>
    CompareAndSet = 4,

    /// <summary>Compares keys of one shard, and depending on that runs one of two lists of operations on them, in one step (<see cref="TransactionCodec"/>).</summary>
    Transaction = 5,

    /// <summary>Adds to a number, which is the key's value as decimal text.</summary>
    Increment = 6,

    /// <summary>Sets a key only if it has no value.</summary>
    PutIfAbsent = 7,

    /// <summary>Appends to a key's value unless it would become longer than a limit.</summary>
    AppendLimited = 8,

    /// <summary>Removes a key and returns the value that it had.</summary>
    GetAndDelete = 9,

    /// <summary>Sets a key that expires after a time.</summary>
    PutExpiring = 10,

    /// <summary>Sets a key that expires with a lease.</summary>
    PutLeased = 11,

    /// <summary>Begins a lease in the key's shard, or renews it.</summary>
    GrantLease = 12,

    /// <summary>Renews a lease in the key's shard.</summary>
    RenewLease = 13,

    /// <summary>Ends a lease in the key's shard, and all its keys there.</summary>
    RevokeLease = 14,

    /// <summary>Lets time pass in a shard that moves (<see cref="TimePassed"/>). Only between groups.</summary>
    PassTime = 15,

    /// <summary>Reads a key.</summary>
    Get = 16,

    /// <summary>Reads a page of keys in byte order.</summary>
    Scan = 17,

    /// <summary>A <see cref="Transaction"/> that only reads: all its values are of one moment.</summary>
    ReadTransaction = 18,

    /// <summary>One step of a transaction over several shards (<see cref="Quorleans.KeyValue.CommitStep"/>).</summary>
    CommitStep = 32,

    /// <summary>
    /// Makes the key's shard refuse all later writes of some silos. Silos send it after an eviction. The value has 8 bytes for each silo,
    /// with which the ids of its clients begin.
    /// </summary>
    Fence = 33,

    /// <summary>Sets a key to the result of a patch of its value. Grain storage sends it for large states.</summary>
    Patch = 34,

    /// <summary>Sets a key to the result of a patch if it has the expected version. The patch may copy from keys of its shard.</summary>
    CompareAndPatch = 35,

    /// <summary>A transaction over several shards of one group, in one step. The Clerk sends it in place of a two-phase commit.</summary>
    GroupTransaction = 36,
}

/// <summary>
/// All operations on keys. Codecs, validation, the store, transactions, the Clerk and the console read this table. A new operation therefore needs a number
/// above and two entries here: its description and its execution. The compiler reports a missing one.
/// docs/internals/changes.md lists the other steps.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class OperationTable
{
    /// <summary>The longest time to live: ten years.</summary>
    public const long MaxTimeToLiveMs = 10L * 366 * 24 * 60 * 60 * 1000;

    private const int NumberBytes = 20; // "-9223372036854775808"
    private static readonly OperationInfo?[] Entries = Build();

    /// <summary>All operations on keys, by number.</summary>
    public static IReadOnlyList<OperationInfo> All { get; } = Array.FindAll(Entries, static entry => entry is not null)!;

    /// <summary>Finds an operation's description.</summary>
    /// <param name="kind">The kind; any byte.</param>
    /// <returns>Null for a kind that is no operation on a key.</returns>
    public static OperationInfo? Find(OperationKind kind) => Entries[(byte)kind];

    /// <summary>An operation's description.</summary>
    /// <param name="kind">The kind.</param>
    /// <exception cref="ArgumentOutOfRangeException">It is no operation on a key.</exception>
    public static OperationInfo Of(OperationKind kind) => Find(kind) ?? throw new ArgumentOutOfRangeException(nameof(kind), kind, "It is no operation on a key.");

    /// <summary>An operation as <see cref="Execute"/> takes it.</summary>
    /// <param name="operation">The operation.</param>
    public static OperationView View(in TransactionStep operation) =>
        new() { Kind = operation.Kind, Number = operation.Number, Key = operation.Key.Span, Value = operation.Value.Span };

#pragma warning disable CS8524 // A kind without a name is no error here. A named one that is missing still is (CS8509).
    private static OperationInfo? Describe(OperationKind kind) => kind switch
    {
        OperationKind.Put => new()
        {
            Name = "put", Summary = "Set a key to a value.", Value = "VALUE",
        },
        OperationKind.Append => new()
        {
            Name = "append", Summary = "Add to the end of a key's value, or of the empty value when there is none.", Value = "VALUE", UsesValue = true,
        },
        OperationKind.Delete => new()
        {
            Name = "delete", Command = "del", Summary = "Remove a key.", FreesSpace = true, ReturnsVersion = false, Flag = "found", Unmet = "no such key",
        },
        OperationKind.CompareAndSet => new()
        {
            Name = "cas", Summary = "Set a key only if its version is the expected one.", Number = "EXPECTED-VERSION", Value = "VALUE",
            CheckNumber = static number => number < 0 ? $"The expected version is {number}; versions are 0 (missing) or more." : null,
            // Transactions have comparisons for this.
            IsStep = false, Flag = "succeeded", Unmet = "another version",
        },
        OperationKind.Transaction => new()
        {
            Name = "txn", Summary = "Compare keys, and run one of two lists of operations.", Value = "TRANSACTION", Format = KeyValueCodec.TransactionVersion, IsStep = false,
        },
        OperationKind.Increment => new()
        {
            Name = "increment", Summary = "Add to a number and print the sum. The value is decimal text; a missing key counts as 0.", Number = "AMOUNT", DefaultNumber = 1,
            CheckNumber = static _ => null, Format = KeyValueCodec.UniformVersion, UsesValue = true, MayFail = true, ReturnsValue = true, ResultBytes = NumberBytes,
            Examples = ["increment visits", "increment stock -3"],
        },
        OperationKind.PutIfAbsent => new()
        {
            Name = "put-if-absent", Summary = "Set a key only if it has no value.", Value = "VALUE", Format = KeyValueCodec.UniformVersion,
            Flag = "succeeded", Unmet = "the key has a value", Examples = ["put-if-absent owner ann"],
        },
        OperationKind.AppendLimited => new()
        {
            Name = "append-limited", Summary = "Add to the end of a key's value, unless that would become longer than a limit.", Number = "MAX-BYTES", Value = "VALUE",
            Format = KeyValueCodec.UniformVersion, UsesValue = true, Flag = "succeeded", Unmet = "the value would become longer", Examples = ["append-limited log 1000 \"one more line;\""],
        },
        OperationKind.GetAndDelete => new()
        {
            Name = "get-and-delete", Summary = "Remove a key and print the value that it had.", Format = KeyValueCodec.UniformVersion, UsesValue = true, ReturnsValue = true,
            Flag = "found", Unmet = "no such key", Examples = ["get-and-delete job"],
        },
        OperationKind.PutExpiring => new()
        {
            Name = "put-expiring", Summary = "Set a key that expires.", Number = "MILLISECONDS", Value = "VALUE", CheckNumber = CheckTimeToLive, Format = KeyValueCodec.UniformVersion,
        },
        OperationKind.PutLeased => new()
        {
            Name = "put-leased", Summary = "Set a key that expires with a lease.", Number = "LEASE", Value = "VALUE", CheckNumber = CheckLease, Format = KeyValueCodec.UniformVersion, MayFail = true,
        },
        OperationKind.GrantLease => new()
        {
            Name = "grant-lease", Summary = "Begin a lease in a key's shard, or renew it.", Number = "LEASE", Value = "TIME", CheckNumber = CheckLease, ValueBytes = sizeof(long),
            Format = KeyValueCodec.UniformVersion, MayFail = true, ReturnsVersion = false,
        },
        OperationKind.RenewLease => new()
        {
            Name = "renew-lease", Summary = "Renew a lease in a key's shard.", Number = "LEASE", CheckNumber = CheckLease, Format = KeyValueCodec.UniformVersion, IsStep = false,
            ReturnsVersion = false, Flag = "found", Unmet = "no such lease",
        },
        OperationKind.RevokeLease => new()
        {
            Name = "revoke-lease", Summary = "End a lease in a key's shard, with all its keys.", Number = "LEASE", CheckNumber = CheckLease, Format = KeyValueCodec.UniformVersion, IsStep = false,
            FreesSpace = true, ReturnsVersion = false, Flag = "found", Unmet = "no such lease",
        },
        OperationKind.PassTime => new()
        {
            Name = "pass-time", Summary = "Let time pass in a shard that moves.", Number = "KEYS", Value = "TIME", Format = KeyValueCodec.UniformVersion, IsStep = false, IsInternal = true,
        },
        OperationKind.CommitStep => new()
        {
            Name = "commit-step", Summary = "A step of a transaction over several shards.", Number = "PHASE", Value = "STEP", Format = KeyValueCodec.UniformVersion, IsStep = false,
        },
        OperationKind.Fence => new()
        {
            // A full disk must not let an evicted silo delete keys.
            Name = "fence", Summary = "Refuse the writes of evicted silos in a key's shard.", Value = "SILOS", Format = 4, IsStep = false,
            FreesSpace = true, ReturnsVersion = false,
        },
        OperationKind.Patch => new()
        {
            Name = "patch", Summary = "Set a key to the result of a patch of its value.", Value = "PATCH",
            Format = KeyValueCodec.PatchVersion, UsesValue = true, MayFail = true,
        },
        OperationKind.CompareAndPatch => new()
        {
            Name = "compare-and-patch", Summary = "Set a key to the result of a patch if its version is the expected one.",
            Number = "EXPECTED-VERSION", Value = "PATCH", Format = KeyValueCodec.PatchVersion, UsesValue = true, MayFail = true,
            IsStep = false, Flag = "succeeded", Unmet = "another version",
        },
        OperationKind.GroupTransaction => new()
        {
            Name = "group-txn", Summary = "Run a transaction over several shards of one group.", Value = "TRANSACTION",
            Format = KeyValueCodec.GroupVersion, IsStep = false,
        },
        OperationKind.Get => new()
        {
            Name = "get", Summary = "Read a key.", IsWrite = false, UsesValue = true, ReturnsValue = true, Flag = "found", Unmet = "no such key",
        },
        OperationKind.None or OperationKind.Scan or OperationKind.ReadTransaction => null,
    };

    /// <summary>Executes an operation on a key: the one definition of its effect, alone and in a transaction.</summary>
    /// <param name="keys">The keys.</param>
    /// <param name="operation">The operation; its arguments were checked.</param>
    /// <param name="maxValueBytes">The maximum length of a value.</param>
    public static OperationReply Execute(IStoredKeys keys, in OperationView operation, int maxValueBytes) => operation.Kind switch
    {
        OperationKind.Put => new(OperationStatus.Ok, keys.Set(operation.Key, operation.Value)),
        OperationKind.Append => Append(keys, operation, maxValueBytes),
        OperationKind.Delete => new(keys.Remove(operation.Key) ? OperationStatus.Ok : OperationStatus.NotFound, 0),
        OperationKind.CompareAndSet => CompareAndSet(keys, operation),
        OperationKind.Increment => Increment(keys, operation),
        OperationKind.PutIfAbsent => PutIfAbsent(keys, operation),
        OperationKind.AppendLimited => AppendLimited(keys, operation, maxValueBytes),
        OperationKind.GetAndDelete => GetAndDelete(keys, operation),
        OperationKind.PutExpiring => PutExpiring(keys, operation),
        OperationKind.PutLeased => PutLeased(keys, operation),
        OperationKind.GrantLease => new(
            keys.TryKeepLease(operation.Number, Math.Clamp(BinaryPrimitives.ReadInt64LittleEndian(operation.Value), 1, MaxTimeToLiveMs)) ? OperationStatus.Ok : OperationStatus.LeaseNotFound, 0),
        OperationKind.RenewLease => new(keys.TryKeepLease(operation.Number, 0) ? OperationStatus.Ok : OperationStatus.NotFound, 0),
        OperationKind.RevokeLease => new(keys.TryEndLease(operation.Number) ? OperationStatus.Ok : OperationStatus.NotFound, 0),
        OperationKind.Patch or OperationKind.CompareAndPatch => Patch(keys, operation, maxValueBytes),
        OperationKind.Get => Get(keys, operation),
        OperationKind.None or OperationKind.Scan or OperationKind.Transaction or OperationKind.ReadTransaction
            or OperationKind.PassTime or OperationKind.CommitStep or OperationKind.Fence or OperationKind.GroupTransaction =>
            throw new ArgumentException($"{operation.Kind} is no operation on one key."),
    };
#pragma warning restore CS8524

    private static OperationReply Append(IStoredKeys keys, in OperationView operation, int maxValueBytes) =>
        new(keys.TryAppend(operation.Key, operation.Value, maxValueBytes, out long version) ? OperationStatus.Ok : OperationStatus.ValueTooLarge, version);

    private static OperationReply CompareAndSet(IStoredKeys keys, in OperationView operation)
    {
        long version = keys.Read(operation.Key, out _);
        return version == operation.Number ? new(OperationStatus.Ok, keys.Set(operation.Key, operation.Value)) : new(OperationStatus.CompareFailed, version);
    }

    private static OperationReply Patch(IStoredKeys keys, in OperationView operation, int maxValueBytes)
    {
        long version = keys.Read(operation.Key, out _);
        bool isStep = operation.Kind == OperationKind.Patch;
        if (!isStep && version != operation.Number) return new(OperationStatus.CompareFailed, version);

        // A prepared transaction locks only the keys of its steps, so a step must not depend on others.
        ValuePatch patch = new(operation.Value);
        return patch.Length <= maxValueBytes && !(isStep && patch.SourceCount > 0) && patch.TryApply(keys, operation.Key) is { } value
            ? new(OperationStatus.Ok, keys.SetPatched(operation.Key, value, operation.Value))
            : new(OperationStatus.PatchRefused, version);
    }

    private static OperationReply Increment(IStoredKeys keys, in OperationView operation)
    {
        long version = keys.Read(operation.Key, out ReadOnlySpan<byte> text), old = 0;
        if (version > 0 && !long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out old)) return new(OperationStatus.NotANumber, version);
        long sum = unchecked(old + operation.Number);
        if (((old ^ sum) & (operation.Number ^ sum)) < 0) return new(OperationStatus.Overflow, version);
        Span<byte> digits = stackalloc byte[NumberBytes];
        sum.TryFormat(digits, out int length, default, CultureInfo.InvariantCulture);
        version = keys.Update(operation.Key, digits[..length]);
        keys.Read(operation.Key, out ReadOnlySpan<byte> value);
        return new(OperationStatus.Ok, version, value);
    }

    private static OperationReply PutIfAbsent(IStoredKeys keys, in OperationView operation)
    {
        long version = keys.Read(operation.Key, out _);
        return version == 0 ? new(OperationStatus.Ok, keys.Set(operation.Key, operation.Value)) : new(OperationStatus.CompareFailed, version);
    }

    private static OperationReply AppendLimited(IStoredKeys keys, in OperationView operation, int maxValueBytes)
    {
        long version = keys.Read(operation.Key, out ReadOnlySpan<byte> old);
        return (long)old.Length + operation.Value.Length > operation.Number ? new(OperationStatus.CompareFailed, version) : Append(keys, operation, maxValueBytes);
    }

    private static OperationReply GetAndDelete(IStoredKeys keys, in OperationView operation)
    {
        OperationReply found = Get(keys, operation);
        if (found.Version > 0) keys.Remove(operation.Key);
        return found;
    }

    private static OperationReply PutExpiring(IStoredKeys keys, in OperationView operation)
    {
        long version = keys.Set(operation.Key, operation.Value);
        keys.ExpireAfter(operation.Key, operation.Number);
        return new(OperationStatus.Ok, version);
    }

    private static OperationReply PutLeased(IStoredKeys keys, in OperationView operation)
    {
        if (!keys.HasLease(operation.Number)) return new(OperationStatus.LeaseNotFound, 0);
        long version = keys.Set(operation.Key, operation.Value);
        keys.Attach(operation.Key, operation.Number);
        return new(OperationStatus.Ok, version);
    }

    private static string? CheckTimeToLive(long number) =>
        number is >= 1 and <= MaxTimeToLiveMs ? null : $"The time to live is {number} ms; it must be 1 ms to ten years.";

    private static string? CheckLease(long number) => number > 0 ? null : $"The lease's number is {number}; it must be above 0.";

    private static OperationReply Get(IStoredKeys keys, in OperationView operation)
    {
        long version = keys.Read(operation.Key, out ReadOnlySpan<byte> value);
        return version == 0 ? new(OperationStatus.NotFound, 0) : new(OperationStatus.Ok, version, value);
    }

    private static OperationInfo?[] Build()
    {
        var entries = new OperationInfo?[byte.MaxValue + 1];
        foreach (OperationKind kind in Enum.GetValues<OperationKind>()) entries[(byte)kind] = Describe(kind) is { } entry ? entry with { Kind = kind } : null;
        return entries;
    }
}
