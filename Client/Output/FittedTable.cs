using Quorleans.Client.Interactive;
using Spectre.Console;

namespace Quorleans.Client;

/// <summary>A table that never breaks an id or a number. A narrow terminal gets fewer columns, and a pipe gets all.</summary>
/// <param name="columns">The headings.</param>
internal sealed class FittedTable(params string[] columns)
{
    // Each column has two spaces and a line, and one more line ends the row.
    private const int ColumnFrame = 3;
    private readonly List<string[]> _rows = [];

    /// <summary>The columns that are aligned to the right.</summary>
    public string[] Numbers { get; init; } = [];

    /// <summary>The columns that may be omitted, the least important first.</summary>
    public string[] Optional { get; init; } = [];

    /// <summary>The number of rows.</summary>
    public int RowCount => _rows.Count;

    /// <summary>Adds a row of markup, with a cell for each column.</summary>
    public void AddRow(params string[] cells) => _rows.Add(cells);

    /// <summary>Adds a gap.</summary>
    public void AddEmptyRow() => AddRow(Array.ConvertAll(columns, static _ => ""));

    /// <summary>Prints the table.</summary>
    public void Write(ClientOutput output)
    {
        int width = output.Ansi.Profile.Width;
        List<int> shown = Fit(output.IsTerminal ? width : int.MaxValue);
        Table table = new Table { Border = output.IsTerminal ? TableBorder.Rounded : TableBorder.Ascii2 }.BorderColor(Color.Grey);
        foreach (string name in shown.Select(column => columns[column]))
            table.AddColumn(new TableColumn(name) { Alignment = Numbers.Contains(name) ? Justify.Right : Justify.Left });
        foreach (string[] row in _rows) table.AddRow([.. shown.Select(column => row[column])]);

        // The library breaks the cells of a table that is wider than its console.
        output.Ansi.Profile.Width = Math.Max(width, WidthOf(shown));
        try
        {
            output.Ansi.Write(table);
        }
        finally
        {
            output.Ansi.Profile.Width = width;
        }
    }

    private List<int> Fit(int width)
    {
        List<int> shown = [.. Enumerable.Range(0, columns.Length)];
        foreach (string name in Optional)
        {
            if (WidthOf(shown) > width) shown.Remove(Array.IndexOf(columns, name));
        }

        return shown;
    }

    private int WidthOf(List<int> shown) =>
        1 + shown.Sum(column => ColumnFrame + _rows.Append(columns).Max(row => CellWidth.Of(Markup.Remove(row[column]))));
}
