using System.Globalization;

namespace Quorleans.Client.Interactive;

/// <summary>The line that is being edited and the cursor in it, which is always between two grapheme clusters.</summary>
internal sealed class LineBuffer
{
    // Clusters can only be found forwards. A search begins this far before the cursor, so its cost does not grow with the line.
    private const int LookBehindChars = 4096;

    /// <summary>The text.</summary>
    public string Text { get; private set; } = "";

    /// <summary>The cursor's position in <see cref="Text"/>, in UTF-16 units.</summary>
    public int Cursor { get; private set; }

    private int SearchStart => Math.Max(0, Cursor - LookBehindChars);

    /// <summary>The start of the longest text before the cursor that fits into a number of cells.</summary>
    public int FindStartOfLast(int cells)
    {
        int start = SearchStart;
        for (int width = CellWidth.Of(Text.AsSpan(start..Cursor)); width > cells;)
        {
            int length = StringInfo.GetNextTextElementLength(Text.AsSpan(start..Cursor));
            width -= CellWidth.Of(Text.AsSpan(start, length));
            start += length;
        }

        return start;
    }

    /// <summary>Replaces the text and moves to the end.</summary>
    public void Set(string text)
    {
        Text = text;
        Cursor = text.Length;
    }

    /// <summary>Inserts text at the cursor.</summary>
    public void Insert(string text)
    {
        Text = Text.Insert(Cursor, text);
        Cursor += text.Length;
    }

    /// <summary>Replaces the text between a position and the cursor.</summary>
    public void ReplaceFrom(int start, string text)
    {
        RemoveTo(start);
        Insert(text);
    }

    /// <summary>Moves one character back.</summary>
    public void Left() => Cursor = Before();

    /// <summary>Moves one character forward.</summary>
    public void Right() => Cursor = After();

    /// <summary>Moves to the beginning.</summary>
    public void Home() => Cursor = 0;

    /// <summary>Moves to the end.</summary>
    public void End() => Cursor = Text.Length;

    /// <summary>Moves to the beginning of the word.</summary>
    public void WordLeft()
    {
        while (Cursor > 0 && char.IsWhiteSpace(Text[Cursor - 1])) Cursor--;
        while (Cursor > 0 && !char.IsWhiteSpace(Text[Cursor - 1])) Cursor--;
    }

    /// <summary>Moves to the end of the word.</summary>
    public void WordRight()
    {
        while (Cursor < Text.Length && char.IsWhiteSpace(Text[Cursor])) Cursor++;
        while (Cursor < Text.Length && !char.IsWhiteSpace(Text[Cursor])) Cursor++;
    }

    /// <summary>Removes the character before the cursor.</summary>
    public void Backspace() => RemoveTo(Before());

    /// <summary>Removes the character after the cursor.</summary>
    public void Delete() => Text = Text.Remove(Cursor, After() - Cursor);

    /// <summary>Removes all after the cursor.</summary>
    public void KillToEnd() => Text = Text[..Cursor];

    /// <summary>Removes all before the cursor.</summary>
    public void KillToStart() => RemoveTo(0);

    /// <summary>Removes the word before the cursor.</summary>
    public void KillWord()
    {
        int end = Cursor;
        WordLeft();
        Text = Text.Remove(Cursor, end - Cursor);
    }

    private void RemoveTo(int start)
    {
        Text = Text.Remove(start, Cursor - start);
        Cursor = start;
    }

    private int After() => Cursor == Text.Length ? Cursor : Cursor + StringInfo.GetNextTextElementLength(Text, Cursor);

    private int Before()
    {
        int start = 0;
        for (int next = SearchStart; next < Cursor; next += StringInfo.GetNextTextElementLength(Text, next)) start = next;
        return start;
    }
}
