namespace Quorleans.MapReduce;

/// <summary>
/// The column of each member, for rows with certain names. Only letters and digits of a name count, in any case: the column "Unit price" is
/// for <c>UnitPrice</c>. Immutable.
/// </summary>
internal sealed class ColumnMap
{
    /// <summary>The column of a member that has none.</summary>
    public const int None = -1;

    private readonly string[] _names;
    private readonly string[] _plainNames;
    private readonly int[] _columns;

    /// <param name="positional">The number of members that take fields without names, in their order.</param>
    public ColumnMap(IReadOnlyList<string> names, RecordMember[] members, int positional)
    {
        _names = [.. names];
        _plainNames = Array.ConvertAll(_names, Plain);
        _columns = new int[members.Length];
        for (int i = 0; i < members.Length; i++) _columns[i] = names.Count == 0 && i < positional ? i : Find(members[i]);
    }

    public int this[int member] => _columns[member];

    public static string Plain(string name)
    {
        char[] plain = new char[name.Length];
        int length = 0;
        foreach (char c in name)
        {
            if (char.IsLetterOrDigit(c)) plain[length++] = char.ToUpperInvariant(c);
        }

        return new string(plain, 0, length);
    }

    /// <summary>Whether a field describes a grain state. It also fits the state's own Name or Type, if a serializer omits that.</summary>
    public static bool IsMetadata(string name) => name is "$name" or "$type";

    public bool IsFor(IReadOnlyList<string> names) => _names.SequenceEqual(names);

    private int Find(RecordMember member)
    {
        if (member.FieldName is not { } name) return Find(member, member.Name, StringComparison.OrdinalIgnoreCase);
        int column = Find(member, name, StringComparison.Ordinal);

        // The attribute may be meant for JSON elsewhere, while a table has the member's own name.
        if (column == None) column = Find(member, member.Name, StringComparison.OrdinalIgnoreCase);
        return column != None && IsMetadata(_names[column]) && _names[column] != name ? None : column;
    }

    private int Find(RecordMember member, string name, StringComparison spelling)
    {
        string plain = Plain(name);
        int first = Array.IndexOf(_plainNames, plain);
        if (first == Array.LastIndexOf(_plainNames, plain)) return first;

        // If several columns match, such as "id" and "_id", the one that is spelt like the member wins.
        string[] alike = Array.FindAll(_names, other => Plain(other) == plain);
        if (Array.FindAll(alike, other => other.Equals(name, spelling)) is [string same]) return Array.IndexOf(_names, same);
        throw new FormatException(
            $"several fields fit {member}: {string.Join(", ", alike)}; choose one with [JsonPropertyName], or read Rows");
    }
}
