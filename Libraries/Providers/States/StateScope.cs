using System.Text;
using Quorleans.KeyValue;
using Quorleans.Providers.Keys;
using Quorleans.Providers.Reminders;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.States;

/// <summary>The two settings that separate the states and reminders of one application or provider from those of another.</summary>
/// <param name="ServiceId">Orleans' id of the service.</param>
/// <param name="KeyPrefix">The provider's option; empty for none.</param>
internal readonly record struct StateScope(string ServiceId, string KeyPrefix)
{
    /// <summary>The beginning of the keys of all states.</summary>
    public static ReadOnlySpan<byte> StatesRoot => KeyFamilies.States.Prefix;

    /// <summary>The beginning of the keys of all reminders.</summary>
    public static ReadOnlySpan<byte> RemindersRoot => KeyFamilies.Reminders.Prefix;

    /// <summary>The keys of a state in this scope.</summary>
    public StateKey StateOf(GrainId grain, string name) => new StateKeys(ServiceId, KeyPrefix).Of(grain, name);

    /// <summary>The keys of the reminders in this scope.</summary>
    public ReminderKeys Reminders() => new(ServiceId, KeyPrefix);

    /// <summary>The beginning of this scope's keys below a root: <c>ROOT[PREFIX/]{SERVICE/</c>.</summary>
    public byte[] Below(ReadOnlySpan<byte> root) => KeyPrefix.Length == 0
        ? [.. root, .. "{"u8, .. KeyText.Escape(ServiceId), .. "/"u8]
        : [.. root, .. KeyText.Escape(KeyPrefix), .. "/{"u8, .. KeyText.Escape(ServiceId), .. "/"u8];

    /// <summary>Reads the scope from a key of a state or a reminder.</summary>
    /// <param name="key">The key.</param>
    /// <param name="length">The bytes of the key that name root and scope.</param>
    /// <returns>Null if the key has another form, or holds a hash in place of a name.</returns>
    public static StateScope? Parse(ReadOnlySpan<byte> key, out int length)
    {
        int root = key.IndexOf((byte)'/') + 1, tag = key.IndexOf((byte)'{');
        length = tag < root ? 0 : tag + key[tag..].IndexOf((byte)'/') + 1;
        if (length <= tag || tag < root) return null;
        StateScope scope = new(Text(key[(tag + 1)..(length - 1)]), tag == root ? "" : Text(key[root..(tag - 1)]));
        return key[..length].SequenceEqual(scope.Below(key[..root])) ? scope : null;

        static string Text(ReadOnlySpan<byte> escaped) => Encoding.UTF8.GetString(KeyText.Unescape(escaped));
    }

    /// <inheritdoc/>
    public override string ToString() => KeyPrefix.Length == 0 ? $"service '{ServiceId}'" : $"service '{ServiceId}', prefix '{KeyPrefix}'";
}

/// <summary>Selects scopes.</summary>
/// <param name="ServiceId">The service; null for any.</param>
/// <param name="KeyPrefix">The prefix; null for any, and empty for the scopes without one.</param>
internal readonly record struct ScopeFilter(string? ServiceId, string? KeyPrefix)
{
    /// <summary>Whether a scope is selected.</summary>
    public bool Includes(StateScope scope) =>
        (ServiceId ?? scope.ServiceId) == scope.ServiceId && (KeyPrefix ?? scope.KeyPrefix) == scope.KeyPrefix;
}
