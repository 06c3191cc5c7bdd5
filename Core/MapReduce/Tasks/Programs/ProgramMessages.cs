using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.MapReduce.Tasks;

/// <summary>
/// A program's standard error. It is copied to that of this process, which is the task's log in a worker. Lines of the form
/// <c>reporter:counter:GROUP,NAME,AMOUNT</c> and <c>reporter:status:TEXT</c> are Hadoop's for counters and the status.
/// </summary>
internal sealed class ProgramMessages(StreamReader from)
{
    /// <summary>The last line of the shell if the program has left input in the pipe.</summary>
    public const string Unread = "reporter:unread";

    private const string Counter = "reporter:counter:";
    private const string Status = "reporter:status:";
    private const int MostKept = 5;
    private const int MostCharacters = 500;
    private const int BufferLength = 16 << 10;
    private readonly ConcurrentQueue<(string Name, long By)> _counts = new();
    private readonly Queue<string> _last = new();
    private readonly StringBuilder _line = new();
    private string? _status;
    private bool _isContinued, _isAfterReturn;

    /// <summary>Whether the shell has reported <see cref="Unread"/>.</summary>
    public bool HasUnread { get; private set; }

    /// <summary>The last lines, as the end of an error message; empty if there are none.</summary>
    public string Last
    {
        get
        {
            lock (_last) return _last.Count == 0 ? "" : $"; it last said: {string.Join(" | ", _last)}";
        }
    }

    /// <summary>Reads until the program has ended.</summary>
    public void Read()
    {
        try
        {
            // A read of characters may wait for more although it has a whole line.
            Decoder decoder = from.CurrentEncoding.GetDecoder();
            (byte[] bytes, char[] text) = (new byte[BufferLength], new char[from.CurrentEncoding.GetMaxCharCount(BufferLength)]);
            while (from.BaseStream.Read(bytes) is > 0 and int read) Split(text.AsSpan(0, decoder.GetChars(bytes, 0, read, text, 0)));
            if (_line.Length > 0) EndLine();
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            // The process was killed.
        }
    }

    /// <summary>Takes the next count that was not taken yet.</summary>
    public bool TryTakeCount(out string counter, out long by)
    {
        bool found = _counts.TryDequeue(out (string Name, long By) count);
        (counter, by) = (count.Name ?? "", count.By);
        return found;
    }

    /// <summary>The newest status, once.</summary>
    public string? TakeStatus() => Atomic.Take(ref _status);

    private void Split(ReadOnlySpan<char> text)
    {
        while (text.IndexOfAny('\r', '\n') is >= 0 and int end)
        {
            _line.Append(text[..end]);
            if (!_isAfterReturn || text[end] == '\r' || _line.Length > 0) EndLine();
            _isAfterReturn = text[end] == '\r';
            text = text[(end + 1)..];
        }

        if (_line.Append(text).Length < BufferLength) return;

        // A long line is passed on in pieces. Its end stays, because it may be the shell's report.
        string piece = _line.ToString(0, _line.Length - Unread.Length);
        _line.Remove(0, piece.Length);
        Console.Error.Write(piece);
        if (!_isContinued) Keep(piece);
        _isContinued = true;
    }

    private void EndLine()
    {
        string line = _line.ToString();
        bool isContinued = _isContinued;
        _line.Clear();
        _isContinued = false;

        // The program's last message may have no line end.
        if (line.EndsWith(Unread, StringComparison.Ordinal))
        {
            HasUnread = true;
            if ((line = line[..^Unread.Length]).Length == 0 && !isContinued) return;
        }

        if (isContinued)
        {
            Console.Error.WriteLine(line);
            return;
        }

        if (line.StartsWith(Status, StringComparison.Ordinal))
        {
            Volatile.Write(ref _status, line[Status.Length..]);
            return;
        }

        if (line.StartsWith(Counter, StringComparison.Ordinal) && line[Counter.Length..].Split(',') is [var group, var name, var amount]
            && long.TryParse(amount, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long by))
        {
            _counts.Enqueue(($"{group}.{name}", by));
            return;
        }

        Console.Error.WriteLine(line);
        Keep(line);
    }

    private void Keep(string line)
    {
        lock (_last)
        {
            if (_last.Count == MostKept) _last.Dequeue();
            _last.Enqueue(Text.Cut(line.Trim(), MostCharacters));
        }
    }
}
