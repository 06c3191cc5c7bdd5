using Quorleans.Client.Interactive;

namespace Quorleans.Client.Commands;

/// <summary>Prints a list of any length: with tabs for a pipe; on a terminal with a header, in columns that fit its first lines.</summary>
/// <param name="output">The output.</param>
/// <param name="header">The names of the columns.</param>
internal sealed class ColumnLines(ClientOutput output, params string[] header) : IDisposable
{
    private const int MeasuredLines = 200, WidestColumn = 40;
    private readonly List<string[]> _waiting = [];
    private int[]? _widths;

    /// <summary>Adds a line. Its cells must be escaped.</summary>
    public void Add(params string[] cells)
    {
        _waiting.Add(cells);
        if (_waiting.Count == MeasuredLines) Flush();
    }

    /// <summary>Prints the remaining lines.</summary>
    public void Dispose() => Flush();

    private void Flush()
    {
        if (_waiting.Count == 0) return;
        if (output.IsTerminal && _widths is null)
        {
            _waiting.Insert(0, header);
            _widths = [.. Enumerable.Range(0, header.Length).Select(WidthOf)];
        }

        string text = string.Concat(_waiting.Select(cells => (_widths is null ? string.Join('\t', cells) : Align(cells, _widths)) + "\n"));
        _waiting.Clear();
        output.Out.Write(text);
    }

    private int WidthOf(int column) =>
        _waiting.Select(cells => CellWidth.Of(cells[column])).Where(static width => width <= WidestColumn).Max();

    private static string Align(string[] cells, int[] widths) => string.Join(
        "  ",
        cells.Select((cell, i) => i == cells.Length - 1 ? cell : cell + new string(' ', Math.Max(0, widths[i] - CellWidth.Of(cell)))));
}
