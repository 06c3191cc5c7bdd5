using System.Text;
using Quorleans.GrainInterfaces;
using Quorleans.KeyValue;
using Quorleans.Providers.Keys;

namespace Quorleans.Hosting;

/// <summary>Describes lost keys. Their names were in the damaged block, so only the bounds are known.</summary>
internal static class LostKeysText
{
    private const int MostRanges = 8;

    private static readonly KeyRange States = KeyRange.OfPrefix("$grains/"u8);

    public static string Of(IReadOnlyList<LostKeys> ranges) =>
        string.Join("; ", ranges.Take(MostRanges).Select(Of)) + (ranges.Count > MostRanges ? $"; {ranges.Count - MostRanges} more" : "");

    public static string Of(LostKeys lost)
    {
        KeyRange range = new(lost.From, lost.To);
        (string? first, string? last) = (GrainOf(lost.From), GrainOf(lost.To));
        string grains = range.Intersect(States).IsEmpty ? ""
            : first is not null && first == last ? $" (grain {first})"
            : $" (its grains from {first ?? "the first"} to {last ?? "the last"})";
        string keys = range.IsKey ? $"the key '{Show(lost.From)}'" : $"keys from '{Show(lost.From)}' to below '{Show(lost.To)}'";
        return $"shard {lost.Shard}, {keys}{grains}";
    }

    /// <summary>The grain in a state's key, <c>$grains/{SERVICE/TYPE/KEY}/NAME</c>, or in the beginning of one.</summary>
    private static string? GrainOf(ReadOnlySpan<byte> key)
    {
        if (!States.Contains(key) || key.IndexOf((byte)'{') is not (>= 0 and var tag)) return null;
        if (key[tag..].IndexOf((byte)'/') is not (>= 0 and var service)) return null;
        ReadOnlySpan<byte> id = key[(tag + service + 1)..];
        return id.IndexOf((byte)'}') is >= 0 and var end ? Show(KeyText.Unescape(id[..end])) : $"{Show(id)}…";
    }

    private static string Show(ReadOnlySpan<byte> key) =>
        string.Concat(Encoding.UTF8.GetString(key).Select(static c => char.IsControl(c) ? $"\\x{(int)c:x2}" : c.ToString()));
}
