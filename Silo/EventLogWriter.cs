using System.Text;

namespace Quorleans.Silo;

/// <summary>Makes an entry of the event log from each line of standard error: the program's error messages, and its log.</summary>
internal sealed class EventLogWriter(ILogger eventLog) : TextWriter
{
    // The event log takes 31,839 characters in an entry.
    private const int LongestEntry = 30_000;
    private readonly StringBuilder _line = new();

    public override Encoding Encoding => Encoding.UTF8;

    // All other methods of a TextWriter end here. Console.SetError synchronizes them.
    public override void Write(char value)
    {
        if (value is not ('\r' or '\n')) _line.Append(value);
        if (value == '\n' || _line.Length == LongestEntry) EndEntry();
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing) EndEntry();
        base.Dispose(disposing);
    }

    private void EndEntry()
    {
        if (_line.Length == 0) return;
        string line = _line.ToString();
        _line.Clear();
        // A line of the log has the time and the level: "12:00:00.000 warn: …".
        LogLevel level = line.Split(' ', 3) switch
        {
            [_, "trce:" or "dbug:" or "info:", _] => LogLevel.Information,
            [_, "warn:", _] => LogLevel.Warning,
            _ => LogLevel.Error,
        };
        eventLog.Log(level, new EventId(1, "Message"), "{Message}", line);
    }
}
