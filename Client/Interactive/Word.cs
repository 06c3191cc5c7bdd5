namespace Quorleans.Client.Interactive;

/// <summary>A word of a console line.</summary>
/// <param name="Text">Its value, without the quoting.</param>
/// <param name="Start">Its position in the line.</param>
/// <param name="Typed">Its characters in the line.</param>
internal sealed record Word(string Text, int Start, string Typed)
{
    /// <summary>The position after its last character.</summary>
    public int End => Start + Typed.Length;

    /// <summary>Whether its first character is quoted or escaped.</summary>
    public bool IsQuoted => Typed[0] is '\'' or '"' or '\\';

    /// <summary>Whether it has lost quotes or backslashes that the user may have meant as data.</summary>
    public bool IsAmbiguous { get; init; }

    /// <summary>The warning for an ambiguous word.</summary>
    public string Warning => $"the word at column {Start + 1} is read as {Usage.Spelling.Show(Text)}{ControlNote}. "
        + "To keep its quotes or backslashes, put the whole word in single quotes.";

    // Control characters are shown as escapes, so "C:\temp" would look unchanged.
    private string ControlNote => Text.Any(char.IsControl) ? ", where escapes such as \\t are control characters" : "";
}
