using System.Text;
using Quorleans.Clerk;
using Quorleans.Providers.Keys;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Indexes;

/// <summary>The store keys of indexes. All are ASCII, so their order as text is their order in the store.</summary>
/// <remarks>
/// A key that belongs to one state ends with the state's <c>{tag}/NAME</c>, its tail. It is therefore in the state's shard, and changes in
/// a transaction of one round trip. A popular value is no hot spot, and a query reads all shards.
/// </remarks>
internal static class IndexKeys
{
    /// <summary>The list of all indexes.</summary>
    public const string Catalog = "$index/catalog";

    /// <summary>The beginning of the keys that belong to one index. Its id follows.</summary>
    public const string Indexes = "$index/id/";

    /// <summary>The beginning of the keys with <see cref="IndexSections"/>.</summary>
    public const string AllSections = "$index/of/";

    /// <summary>Ends a value in an entry's key. It is below every character of a value.</summary>
    public const char ValueEnd = ' ';

    /// <summary>The character after <see cref="ValueEnd"/>: a value and this character bound the value's entries.</summary>
    public const char AfterValue = '!';

    private const string States = "$grains/";

    public static string Of(string id) => $"{Indexes}{id}/";

    public static string Entries(string id) => $"{Indexes}{id}/entry/";

    public static string Entry(string id, string value, StateKey state) => $"{Entries(id)}{value}{ValueEnd}{Tail(state.ToString())}";

    public static string AllPending(string id) => $"{Indexes}{id}/pending/";

    public static string Pending(string id, StateKey state) => AllPending(id) + Tail(state.ToString());

    // The equals sign makes the tag of an empty text valid.
    public static string Claim(string id, string value) => $"{Indexes}{id}/claim/{{={value}}}";

    public static string Duplicates(string id) => $"{Indexes}{id}/duplicate/";

    public static string Duplicate(string id, string value) => $"{Duplicates(id)}{{={value}}}";

    public static string ValueOfDuplicate(string id, string key) => key[(Duplicates(id).Length + 2)..^1];

    public static string Progress(string id) => $"{Indexes}{id}/progress";

    public static string Checked(string id, string build) => $"{Indexes}{id}/checked/{build}";

    public static string Declared(string id) => $"{Indexes}{id}/declared";

    public static string Lock(string id) => $"$index/lock/{{{id}}}";

    public static string Guard(int tag) => FormattableString.Invariant($"$index/guard/{{{tag}}}");

    public static string Sections(StateKey state) => AllSections + state.ToString()[States.Length..];

    public static string RecordOfSections(string key) => States + key[AllSections.Length..];

    /// <summary>The key of the record to which an entry or a pending mark belongs.</summary>
    public static string RecordOf(IndexDefinition index, string key) => index.Prefix[..^Tail(index.Prefix).Length] + Tail(key);

    /// <summary>The end of a key, from the opening brace.</summary>
    public static string Tail(string key) => key[key.IndexOf('{', StringComparison.Ordinal)..];

    /// <summary>The first key after all keys with a prefix that ends with a slash.</summary>
    public static string After(string prefix) => prefix[..^1] + '0';

    /// <summary>A state's key without hashes.</summary>
    public static string FullKey(StateKey state) => Text(state.Identity ?? state.Record);

    /// <summary>The escaped type of a state's grain.</summary>
    public static string TypeOf(StateKey state) => Tail(FullKey(state)).Split('/')[1];

    /// <summary>The grain of a key that ends with a tail without hashes.</summary>
    public static GrainId GrainOf(string key)
    {
        string[] parts = Tail(key).Split('/', '}');
        return new GrainId(new GrainType(KeyText.Unescape(Bytes(parts[1]))), new IdSpan(KeyText.Unescape(Bytes(parts[2]))));
    }

    /// <summary>The grain of an entry. The entry's value is the state's key without hashes, if its own key has any.</summary>
    public static GrainId GrainOf(ScanItem entry) => GrainOf(Text(entry.Value.IsEmpty ? entry.Key : entry.Value));

    public static string Text(ReadOnlyMemory<byte> key) => Encoding.ASCII.GetString(key.Span);

    public static byte[] Bytes(string key) => Encoding.ASCII.GetBytes(key);
}
