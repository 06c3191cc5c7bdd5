namespace Quorleans.Sql;

// The differences between a column and the values that the grains see.
internal sealed partial class Column
{
    private const string Rewrite = "GrainStates.RewriteAsync in the application stores all states in their current form";
    private const string UseApplication = "OpenSqlAsync in the application has the grains' values";

    /// <summary>The number of values whose stored form is not that of the declared type.</summary>
    public long Misfits { get; set; }

    /// <summary>The number of NULLs that may stand for the default of a struct.</summary>
    public long UnknownDefaults { get; set; }

    /// <summary>The number of its JSON objects and lists that a conversion might change.</summary>
    public long UnconvertedJson { get; set; }

    /// <summary>The number of keys whose JSON refers to an object elsewhere in the state.</summary>
    public long SharedKeys { get; set; }

    /// <summary>Describes the used parts whose values may differ from those that a grain sees.</summary>
    /// <param name="path">Its name in messages.</param>
    /// <param name="use">The query.</param>
    /// <param name="isWhole">Whether the query uses all of the enclosing column.</param>
    public IEnumerable<string> FindWarnings(string path, ColumnUse use, bool isWhole)
    {
        isWhole |= use.UsesWhole(this);
        if (!isWhole && !All.Any(part => use.Named.Contains(part.Name))) yield break;
        if (IsRounded) yield return $"{path} is rounded to DOUBLE, because its numbers need more than {MaxDigits} digits together";
        if (Misfits > 0) yield return $"{path} has another type than its member in {Misfits} of its stored values; {Rewrite}";
        if (UnknownDefaults > 0)
            yield return $"{path} is NULL in {UnknownDefaults} objects where it may be the default of a struct; {UseApplication}";
        if (SharedKeys > 0) yield return $"{path} has a $ref in {SharedKeys} keys, in place of an object that another member has, too";
        if (Forms == Form.Json)
        {
            // The walk does not enter JSON, so any class of the state may be in it.
            if (UnconvertedJson > 0) yield return $"{path} may be unconverted in {UnconvertedJson} of its values; {Rewrite}";
            yield break;
        }

        foreach ((string hidden, string shown) in Texts.Enum?.Declared.HiddenNames ?? [])
            yield return $"{path} has '{shown}' in place of '{hidden}', because the enum has one number for both";
        foreach ((string wanted, string given) in _renamed.Where(one => isWhole || use.Named.Contains(one.Wanted)))
            yield return $"{path}.{wanted} reads another member, because SQL ignores case; {wanted} is named {given}";
        foreach (IGrouping<string?, Layout> same in Layouts.Where(static layout => layout.Unconverted > 0).GroupBy(ConversionsOf))
        {
            if (same.Key is null) continue;
            yield return $"{path} may be unconverted in {same.Sum(static layout => layout.Unconverted)} of {Objects} objects, because only "
                + $"the application can run {same.Key}; {Rewrite}";
        }

        foreach (Column part in Parts)
        {
            string inner = Forms == Form.Struct ? $"{path}.{part.Name}" : path;
            if (Forms == Form.Struct && (isWhole || use.Named.Contains(part.Name)) && FindDoubt(part) is { } doubt)
                yield return $"{inner} {doubt}";
            foreach (string warning in part.FindWarnings(inner, use, isWhole)) yield return warning;
        }
    }

    private string? ConversionsOf(Layout layout) =>
        layout.Class is { } known ? _table.Reading?.Conversions.GetValueOrDefault(known.Name) : null;

    private string? FindDoubt(Column part)
    {
        if (part == ClassName || Layouts.Count == 0) return null;
        long stale = Layouts.Where(IsComputed).Sum(static layout => layout.Stored);
        if (stale > 0)
        {
            return $"is a computed property: {stale} of {Objects} objects have its value from their last write, and NULL for zero or "
                + "false; compute it in the query from the stored members, or use OpenSqlAsync in the application";
        }

        // The members of a derived class are rightly missing in the objects of other classes.
        long expected = Layouts.Where(layout => layout.Class is null || layout.Class.Find(part.Member) is not null || IsComputed(layout))
            .Sum(static layout => layout.Objects);
        return part.Present < expected ? $"is not stored in {expected - part.Present} of {Objects} objects, and is NULL there; {Rewrite}"
            : part.Present > expected ? $"is stored in {part.Present - expected} of {Objects} objects whose class has no such member"
            : null;

        bool IsComputed(Layout layout) => layout.Class?.Computed?.Contains(part.Member) == true;
    }
}
