using System.Collections.Concurrent;
using System.Globalization;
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
    private readonly ConcurrentQueue<(string Name, long By)> _counts = new();
    private readonly Queue<string> _last = new();
    private string? _status;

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
            while (from.ReadLine() is { } line) Take(line);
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

    private void Take(string line)
    {
        // The program's last message may have no line end.
        if (line.EndsWith(Unread, StringComparison.Ordinal))
        {
            HasUnread = true;
            if ((line = line[..^Unread.Length]).Length == 0) return;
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
        lock (_last)
        {
            if (_last.Count == MostKept) _last.Dequeue();
            _last.Enqueue(Text.Cut(line.Trim(), MostCharacters));
        }
    }
}
