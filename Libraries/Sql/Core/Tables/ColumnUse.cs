namespace Quorleans.Sql;

/// <summary>The names in a query, which tell the columns that it may use.</summary>
internal sealed class ColumnUse
{
    public static ColumnUse All => new() { IsAll = true };

    /// <summary>Whether it uses columns without their names, as a star does.</summary>
    public bool IsAll { get; set; }

    public HashSet<string> Named { get; } = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>The names that a <c>SELECT</c> returns as they are.</summary>
    public HashSet<string> Selected { get; } = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>Whether it uses a column with all of its parts. <c>Price.Amount</c> uses only one part of <c>Price</c>.</summary>
    public bool UsesWhole(Column column) => Selected.Contains(column.Name)
        || (Named.Contains(column.Name) && !column.All.Any(part => part.Name != column.Name && Named.Contains(part.Name)));
}
