using System.Globalization;
using System.Text;
using Quorleans.Clerk;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Indexes;

/// <summary>The entries that one state has in one index.</summary>
/// <param name="Values">The encoded values, in order.</param>
/// <param name="IsPending">Whether a writer without the index's function has changed the state since the values were computed.</param>
internal sealed record IndexSection(string[] Values, bool IsPending = false)
{
    /// <summary>No entries.</summary>
    public static IndexSection Empty { get; } = new([]);
}

/// <summary>
/// The entries of one state in all indexes, so that any writer can delete them. They have a key beside the record, because a record may
/// already have the largest size. That key changes only in transactions that also change the record.
/// </summary>
/// <param name="ByIndex">The sections by the ids of their indexes. An index whose build has not reached the state has none.</param>
/// <param name="Former">The record in format 1, if only builds have written it since; otherwise the default.</param>
internal sealed record IndexSections(IReadOnlyDictionary<string, IndexSection> ByIndex, (long Version, WriteId Write) Former)
{
    private const string Format = "1";
    private const char PendingSign = '*';

    /// <summary>No sections.</summary>
    public static IndexSections None { get; } = new(new Dictionary<string, IndexSection>(), default);

    /// <summary>Reads sections.</summary>
    /// <exception cref="QuorleansStorageException">The text has another format.</exception>
    public static IndexSections Parse(string key, string text)
    {
        string[] lines = text.Split('\n');
        WriteId write = default;
        if (lines[0].Split('\t') is not [Format, { } former, .. var rest]
            || !long.TryParse(former, CultureInfo.InvariantCulture, out long version)
            || (rest is [{ } id, ..] && !WriteId.TryParse(id, out write)))
        {
            throw new QuorleansStorageException(ClerkError.Invalid, OperationOutcome.DidNotHappen,
                $"Cannot read the value of key {key}: it is damaged, or a newer version of Quorleans wrote it.");
        }

        Dictionary<string, IndexSection> sections = [];
        foreach (string[] fields in lines.Skip(1).Select(static line => line.Split('\t')))
            sections[fields[0].TrimEnd(PendingSign)] = new IndexSection(fields[1..], fields[0].EndsWith(PendingSign));
        return new IndexSections(sections, (version, write));
    }

    /// <summary>The version that a write's record had in format 1; 0 if there is none.</summary>
    /// <remarks>A restore replaces the record and leaves its sections, so they may be those of another write.</remarks>
    public long FormerVersionOf(WriteId write) => write == Former.Write ? Former.Version : 0;

    /// <summary>
    /// The stored text: a line with the format and the former record, then a line for each index with its id and values.
    /// </summary>
    public string Encode()
    {
        StringBuilder text = new StringBuilder().Append(CultureInfo.InvariantCulture, $"{Format}\t{Former.Version}");
        if (Former.Version != 0) text.Append('\t').Append(Former.Write.ToString());
        foreach ((string id, IndexSection section) in ByIndex)
        {
            text.Append('\n').Append(id);
            if (section.IsPending) text.Append(PendingSign);
            foreach (string value in section.Values) text.Append('\t').Append(value);
        }

        return text.ToString();
    }
}
