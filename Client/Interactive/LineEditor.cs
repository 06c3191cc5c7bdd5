using System.Globalization;
using System.Text;

namespace Quorleans.Client.Interactive;

/// <summary>
/// Reads a line from a terminal: cursor keys, history, Home/End, Ctrl-A/E/B/F/K/U/W/L, and Tab to complete a word. A line that is longer
/// than the terminal is wide scrolls sideways.
/// </summary>
/// <param name="keys">Reads a key without echo; null at the end of input.</param>
/// <param name="output">The terminal.</param>
/// <param name="width">The terminal's width in cells.</param>
/// <param name="history">Earlier lines.</param>
/// <param name="complete">Completes the text before the cursor.</param>
/// <param name="arrivesWithin">Whether a key can be read now, or within a time; null if all keys are typed one by one.</param>
internal sealed class LineEditor(
    Func<ConsoleKeyInfo?> keys, TextWriter output, Func<int> width, CommandHistory history, Func<string, Completion> complete,
    Func<TimeSpan, bool>? arrivesWithin = null)
{
    /// <summary>The length of the longest line. It has room for the largest value with an escape for each byte.</summary>
    public const int LineCharsMax = 5 * 1024 * 1024;

    private readonly TerminalInput _input = new(keys, arrivesWithin ?? (static _ => false));
    private readonly LineBuffer _line = new();
    private int _historyAt;
    private string _draft = "";

    /// <summary>Reads a line.</summary>
    /// <param name="prompt">The prompt.</param>
    /// <param name="promptStyle">An escape sequence that colours the prompt, or empty.</param>
    /// <returns>The line, empty after Ctrl-C; null at the end of input (Ctrl-D in an empty line).</returns>
    public string? Read(string prompt, string promptStyle = "")
    {
        _line.Set("");
        _historyAt = history.Lines.Count;
        _input.BeginLine();
        output.Write(TerminalInput.BracketsOn);
        Draw(prompt, promptStyle);
        bool isTooLong = false;
        while (_input.Read() is (string text, var pressed))
        {
            isTooLong |= _line.Text.Length + text.Length > LineCharsMax;
            if (text.Length > 0 && !isTooLong)
            {
                _line.Insert(text);
                Draw(prompt, promptStyle);
            }

            if (pressed is not { } key) continue;
            bool control = (key.Modifiers & ConsoleModifiers.Control) != 0;
            if (key.Key == ConsoleKey.Enter && isTooLong) return Leave("", $"\nerror: the line has more than {LineCharsMax} characters");
            if (key.Key == ConsoleKey.Enter) return Leave(_line.Text);
            if (control && key.Key == ConsoleKey.C) return Leave("", "^C");
            if (control && key.Key == ConsoleKey.D && _line.Text.Length == 0) return Leave(null);
            Apply(key, control);
            Draw(prompt, promptStyle);
        }

        return Leave(null);
    }

    private void Apply(ConsoleKeyInfo key, bool control)
    {
        switch (key.Key)
        {
            case ConsoleKey.LeftArrow when control: _line.WordLeft(); break;
            case ConsoleKey.RightArrow when control: _line.WordRight(); break;
            case ConsoleKey.LeftArrow:
            case ConsoleKey.B when control: _line.Left(); break;
            case ConsoleKey.RightArrow:
            case ConsoleKey.F when control: _line.Right(); break;
            case ConsoleKey.Home:
            case ConsoleKey.A when control: _line.Home(); break;
            case ConsoleKey.End:
            case ConsoleKey.E when control: _line.End(); break;
            case ConsoleKey.W when control: _line.KillWord(); break;
            case ConsoleKey.Backspace when control || (key.Modifiers & ConsoleModifiers.Alt) != 0: _line.KillWord(); break;
            case ConsoleKey.Backspace:
            case ConsoleKey.H when control: _line.Backspace(); break;
            case ConsoleKey.Delete:
            case ConsoleKey.D when control: _line.Delete(); break;
            case ConsoleKey.K when control: _line.KillToEnd(); break;
            case ConsoleKey.U when control: _line.KillToStart(); break;
            case ConsoleKey.L when control: output.Write("\x1b[2J\x1b[H"); break;
            case ConsoleKey.UpArrow:
            case ConsoleKey.P when control: Recall(_historyAt - 1); break;
            case ConsoleKey.DownArrow:
            case ConsoleKey.N when control: Recall(_historyAt + 1); break;
            case ConsoleKey.Tab: Complete(); break;
        }
    }

    private void Recall(int index)
    {
        if (index < 0 || index > history.Lines.Count) return;
        if (_historyAt == history.Lines.Count) _draft = _line.Text;
        _historyAt = index;
        _line.Set(index == history.Lines.Count ? _draft : history.Lines[index]);
    }

    private void Complete()
    {
        Completion completion = complete(_line.Text[.._line.Cursor]);
        string typed = _line.Text[completion.Start.._line.Cursor];
        if (completion.FindCommonText() is { } common && common != typed) _line.ReplaceFrom(completion.Start, common);
        else if (completion.Words.Count > 0) List(completion);
    }

    private void List(Completion completion)
    {
        string words = string.Join("  ", completion.Words.Select(CommandLineSplitter.Escape));
        output.Write('\n');
        foreach (string line in WordWrap.Lines(words, width() - 1)) output.Write($"{line}\n");
        if (completion.IsPartial) output.Write("… and more\n");
    }

    private string? Leave(string? result, string mark = "")
    {
        output.Write($"{TerminalInput.BracketsOff}{mark}\n");
        return result;
    }

    // A pasted control character takes one cell, and must not reach the terminal.
    private static char Visible(char character) => character switch
    {
        '\t' => '→',
        _ => char.IsControl(character) ? '\uFFFD' : character,
    };

    private void Draw(string prompt, string promptStyle)
    {
        int room = Math.Max(10, width() - prompt.Length - 1);
        int start = _line.FindStartOfLast(room);
        int end = _line.Cursor;
        while (end < _line.Text.Length)
        {
            int next = end + StringInfo.GetNextTextElementLength(_line.Text, end);
            if (CellWidth.Of(_line.Text.AsSpan(start, next - start)) > room) break;
            end = next;
        }

        string reset = promptStyle.Length > 0 ? "\x1b[0m" : "";
        StringBuilder screen = new("\r");
        screen.Append(promptStyle).Append(prompt).Append(reset);
        foreach (char character in _line.Text.AsSpan(start..end)) screen.Append(Visible(character));
        screen.Append("\x1b[K\r");
        int column = prompt.Length + CellWidth.Of(_line.Text.AsSpan(start, _line.Cursor - start));
        if (column > 0) screen.Append(CultureInfo.InvariantCulture, $"\x1b[{column}C");
        output.Write(screen.ToString());
    }
}
