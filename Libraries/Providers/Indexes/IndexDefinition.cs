using System.Text;
using System.Text.Json.Serialization;
using Orleans.Storage;
using Quorleans.Providers.Keys;
using Quorleans.Providers.Storage;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers.Indexes;

/// <summary>Everything about an index except its function. Silos that declare equal definitions share the index.</summary>
/// <param name="Prefix">The beginning of its states' keys: up to the grain's key, or up to the type for all types.</param>
/// <param name="Suffix">The end of those keys, from the closing brace; empty for all states of a grain.</param>
/// <param name="Name">Its name.</param>
/// <param name="ValueType">The result of <see cref="IndexTypes.Format"/>, or <see cref="WriteTime"/>.</param>
/// <param name="Version">The version of its function.</param>
/// <param name="IsUnique">Whether a value belongs to one state.</param>
/// <param name="Except">
/// The escaped grain types that it omits, separated by spaces. Words with <c>#</c> name the conversions of its states instead: earlier
/// versions would lose a further member when they rewrite the catalog.
/// </param>
internal sealed record IndexDefinition(
    string Prefix, string Suffix, string Name, string ValueType, int Version, bool IsUnique, string Except)
{
    /// <summary>The value type of the index that expiry uses: the grain's type and the time of the write. Every writer knows it.</summary>
    public const string WriteTime = "WriteTime";

    /// <summary>Whether this is an index of <see cref="WriteTime"/>.</summary>
    [JsonIgnore]
    public bool IsExpiry => ValueType == WriteTime;

    /// <summary>The definition of an application's index.</summary>
    public static IndexDefinition Of(StateKeys keys, GrainIndex index, IGrainStorageSerializer? serializer = null)
    {
        string key = IndexKeys.FullKey(keys.Of(GrainId.Create(index.GrainType, "k"), index.StateName));
        int end = key.IndexOf('}', StringComparison.Ordinal);
        string conversions = (index as StoredIndex)?.Conversions ?? serializer?.ConversionsOf(index.StateType) ?? "";
        return new(key[..(end - 1)], key[end..], index.Name, index.ValueType, index.Version, index.IsUnique, conversions);
    }

    /// <summary>The definition of an index of write times.</summary>
    /// <param name="keys">The provider's keys.</param>
    /// <param name="type">The grain type; null for all types.</param>
    /// <param name="except">The types that an index of all types omits.</param>
    public static IndexDefinition OfExpiry(StateKeys keys, string? type, IEnumerable<string> except)
    {
        string key = IndexKeys.FullKey(keys.Of(GrainId.Create(type ?? "t", "k"), ""));
        string prefix = key[..^(type is null ? "t/k}/" : "k}/").Length];
        IEnumerable<string> omitted = except.Select(name => IndexKeys.TypeOf(keys.Of(GrainId.Create(name, "k"), "")));
        return new(prefix, "", "expiry", WriteTime, 1, false, string.Join(' ', omitted.Order(StringComparer.Ordinal)));
    }

    /// <summary>The name of the states of an application's index.</summary>
    public string ReadStateName() => Encoding.UTF8.GetString(KeyText.Unescape(IndexKeys.Bytes(Suffix[2..])));

    /// <summary>Whether a state belongs to the index.</summary>
    public bool Covers(StateKey key)
    {
        ReadOnlySpan<byte> full = key.Identity ?? key.Record;
        return full.Length >= Prefix.Length + Suffix.Length
            && Ascii.Equals(full[..Prefix.Length], Prefix) && Ascii.Equals(full[^Suffix.Length..], Suffix)
            && (Except is [] or ['#', ..] || !Except.Split(' ').Contains(IndexKeys.TypeOf(key)));
    }

    /// <inheritdoc/>
    public override string ToString() => IsExpiry ? $"expiry of {Prefix}*" : $"index '{Name}' (version {Version}) of {Prefix}*{Suffix}";
}
