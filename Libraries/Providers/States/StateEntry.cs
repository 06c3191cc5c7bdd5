using System.Text;
using Quorleans.Clerk;
using Quorleans.Providers.Keys;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.States;

/// <summary>The record of a state that a scan has found, with the names that its key stands for.</summary>
/// <param name="Scope">The service and the key prefix.</param>
/// <param name="Grain">The grain.</param>
/// <param name="Name">The state's name.</param>
/// <param name="Key">The state's keys.</param>
/// <param name="Record">The record.</param>
/// <param name="Version">The record's version.</param>
internal sealed record StateEntry(StateScope Scope, GrainId Grain, string Name, StateKey Key, StateRecord Record, long Version)
{
    /// <summary>The reason why the record cannot be read; null if it can. The whole value is then the record's content.</summary>
    public string? Damage { get; private init; }

    /// <summary>The ETag that a grain gets with this record.</summary>
    public StateETag ETag => Record.ETag(Version);

    /// <summary>Bytes of the serialized state; 0 if it is cleared.</summary>
    public long Bytes => !Record.Exists ? 0 : Record.IsInParts ? Record.StateBytes : Record.Content.Length;

    /// <summary>Whether a key below the root of states is that of a record. The keys of parts continue after the state's name.</summary>
    public static bool IsRecord(ReadOnlySpan<byte> key) => key.IndexOf("}/"u8) is >= 0 and int end && !key[(end + 2)..].Contains((byte)'/');

    /// <summary>The length of the record's key, with which each key of a state begins.</summary>
    public static int RecordLength(ReadOnlySpan<byte> key)
    {
        int name = key.IndexOf("}/"u8) + 2, slash = key[name..].IndexOf((byte)'/');
        return slash < 0 ? key.Length : name + slash;
    }

    /// <summary>Reads a record and its key.</summary>
    /// <param name="scope">The key's scope.</param>
    /// <param name="scopeBytes">The bytes of the key that name root and scope.</param>
    /// <param name="item">A key for which <see cref="IsRecord"/> holds, and its value.</param>
    /// <exception cref="QuorleansStorageException">The record is damaged, or of a newer version.</exception>
    public static StateEntry Read(StateScope scope, int scopeBytes, ScanItem item)
    {
        StateKey key = new(item.Key.ToArray(), item.Key.Span.Contains((byte)'#') ? StateRecord.IdentityOf(item.Value.Span) : null);
        return Create(scope, scopeBytes, key, StateRecord.Decode(key, item.Value), item.Version) ?? throw Unreadable(item.Key.Span);
    }

    /// <summary>Reads a record that may be damaged. If its key has a hash in place of the grain, the entry has no grain.</summary>
    public static StateEntry ReadAny(StateScope scope, int scopeBytes, ScanItem item)
    {
        try
        {
            return Read(scope, scopeBytes, item);
        }
        catch (QuorleansStorageException e)
        {
            (StateKey key, StateRecord whole) = (new(item.Key.ToArray(), null), new(StateFlags.Exists, default, default, item.Value));
            return (Create(scope, scopeBytes, key, whole, item.Version) ?? new(scope, default, "", key, whole, item.Version))
                with { Damage = e.Message };
        }
    }

    /// <summary>Creates the error for a key whose names cannot be read.</summary>
    public static QuorleansStorageException Unreadable(ReadOnlySpan<byte> key) => new(
        ClerkError.Invalid, OperationOutcome.DidNotHappen,
        $"Cannot list key {Encoding.ASCII.GetString(key)}: it names no grain, or its ServiceId or KeyPrefix is longer than 1 KiB.");

    private static StateEntry? Create(StateScope scope, int scopeBytes, StateKey key, StateRecord record, long version)
    {
        ReadOnlySpan<byte> full = key.Identity ?? key.Record, names = full[Math.Min(scopeBytes, full.Length)..];
        int type = names.IndexOf((byte)'/'), end = names.IndexOf("}/"u8);
        if (type < 0 || end <= type) return null;
        GrainId grain = new(new GrainType(KeyText.Unescape(names[..type])), new IdSpan(KeyText.Unescape(names[(type + 1)..end])));
        return new StateEntry(scope, grain, Encoding.UTF8.GetString(KeyText.Unescape(names[(end + 2)..])), key, record, version);
    }
}
