using System.Text;

namespace Quorleans.Client.Interactive;

/// <summary>Separates a terminal's text from its editing keys, so that pasted text never completes or edits the line.</summary>
/// <remarks>
/// On request, a terminal puts markers around a paste. Not all can, and none does while a command runs. So a tab is also text if the
/// next key follows sooner than a person could type it.
/// </remarks>
/// <param name="read">Reads a key without echo; null at the end of input.</param>
/// <param name="arrivesWithin">Whether a key can be read now, or within a time.</param>
internal sealed class TerminalInput(Func<ConsoleKeyInfo?> read, Func<TimeSpan, bool> arrivesWithin)
{
    /// <summary>The sequences that turn the terminal's bracketed paste on and off.</summary>
    public const string BracketsOn = "\e[?2004h", BracketsOff = "\e[?2004l";

    private const string PasteStart = "\e[200~", PasteEnd = "\e[201~";
    private const int TextCharsMax = 64 * 1024;
    private static readonly TimeSpan PasteGap = TimeSpan.FromMilliseconds(20);
    private readonly StringBuilder _text = new();

    // The characters that may be the beginning of a marker.
    private string _held = "";
    private bool _isPasting;

    /// <summary>Whether the console of this process has a key now, or within a time.</summary>
    public static bool ArrivesAtConsole(TimeSpan time)
    {
        if (!Console.KeyAvailable && time > TimeSpan.Zero) Thread.Sleep(time);
        return Console.KeyAvailable;
    }

    /// <summary>Begins a line. The last command may have consumed the rest of a paste, with its marker.</summary>
    public void BeginLine() => _isPasting = _isPasting && arrivesWithin(PasteGap);

    /// <summary>Waits for input. Returns the text that has arrived, and the editing key after it, if any; null at the end.</summary>
    public (string Text, ConsoleKeyInfo? Key)? Read()
    {
        _text.Clear();
        do
        {
            if (read() is not { } key) return null;
            if (TryTakeAsMarker(key)) continue;
            if (!IsText(key)) return (_text.ToString(), key);
            _text.Append(key.KeyChar);
        }
        while (_text.Length < TextCharsMax && arrivesWithin(TimeSpan.Zero));
        return (_text.ToString(), null);
    }

    private bool IsText(ConsoleKeyInfo key)
    {
        bool endsLine = key is { Key: ConsoleKey.Enter } or { Key: ConsoleKey.C, Modifiers: ConsoleModifiers.Control };
        if (endsLine || key.KeyChar == '\0') return false;
        if (_isPasting) return true;
        return key.Key == ConsoleKey.Tab ? arrivesWithin(PasteGap) : key.KeyChar is >= ' ' and not '\x7f';
    }

    private bool TryTakeAsMarker(ConsoleKeyInfo key)
    {
        // If a read ends after the first two characters of a marker, .NET reports them as one key.
        bool isSplit = key is { KeyChar: '[', Modifiers: ConsoleModifiers.Alt };
        if (isSplit || key.KeyChar == '\e')
        {
            ReleaseHeld();
            _held = isSplit ? "\e[" : "\e";
            return true;
        }

        if (_held.Length == 0) return false;
        string longer = _held + key.KeyChar;
        if (!PasteStart.StartsWith(longer, StringComparison.Ordinal) && !PasteEnd.StartsWith(longer, StringComparison.Ordinal))
        {
            ReleaseHeld();
            return false;
        }

        bool isComplete = longer is PasteStart or PasteEnd;
        if (isComplete) _isPasting = longer == PasteStart;
        _held = isComplete ? "" : longer;
        return true;
    }

    private void ReleaseHeld()
    {
        _text.Append(_isPasting ? _held : _held.TrimStart('\e'));
        _held = "";
    }
}
