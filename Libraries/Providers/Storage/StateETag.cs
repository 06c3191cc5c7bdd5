using System.Globalization;

namespace Quorleans.Providers.Storage;

/// <summary>
/// The ETag of a state: the version of its record in the store, and <c>+</c> when the store may hold parts of it. Versions of a shard only grow, also when a key is
/// deleted and written again, so an old ETag never matches a newer record.
/// </summary>
/// <param name="Version">The record's version; 0 when there is no record.</param>
/// <param name="MayHaveParts">Whether the next write has to look for parts to delete.</param>
internal readonly record struct StateETag(long Version, bool MayHaveParts)
{
    /// <summary>The ETag of a state in memory that must not be written. No record has it, and a read replaces it.</summary>
    public const string Invalidated = "invalidated";

    /// <summary>
    /// The id of the write if the record is indexed, otherwise null. It identifies the state when an index's build has changed the version.
    /// </summary>
    public WriteId? Write { get; init; }

    /// <summary>The ETag that Orleans keeps: <c>VERSION[-WRITE][+]</c>; null if there is no record.</summary>
    public string? Text => Version == 0
        ? null
        : Version.ToString(CultureInfo.InvariantCulture) + (Write is { } write ? $"-{write}" : "") + (MayHaveParts ? "+" : "");

    /// <summary>Reads an ETag.</summary>
    /// <param name="text">The ETag; null and empty mean that there is no record.</param>
    /// <param name="etag">The result.</param>
    /// <returns>False when this provider did not make it.</returns>
    public static bool TryParse(string? text, out StateETag etag)
    {
        etag = default;
        if (string.IsNullOrEmpty(text)) return true;
        bool hasParts = text[^1] == '+';
        ReadOnlySpan<char> number = hasParts ? text.AsSpan(0, text.Length - 1) : text;
        WriteId? write = null;
        if (number.IndexOf('-') is >= 0 and int dash)
        {
            if (!WriteId.TryParse(number[(dash + 1)..], out WriteId id)) return false;
            write = id;
            number = number[..dash];
        }

        if (!long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out long version) || version == 0) return false;
        etag = new StateETag(version, hasParts) { Write = write };
        return true;
    }
}
