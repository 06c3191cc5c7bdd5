using System.Buffers;
using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Tasks.Workers;

namespace Quorleans.MapReduce.Tasks;

/// <summary>
/// A program's process with its standard streams. The task's thread writes to the program and takes its lines in between. Other threads wait for the pipes,
/// because a program may fill its output before it reads more input. Both directions hold a few buffers at most.
/// </summary>
internal sealed class ProgramPipe : IDisposable
{
    private const int BufferBytes = 64 * 1024;
    private const int MostBuffers = 4;
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MessagesGrace = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan StatusEvery = TimeSpan.FromSeconds(1);

    // A worker has a limit for its own memory, and the programs of its job get the same.
    private static readonly long WorkerLimitBytes =
        long.TryParse(Environment.GetEnvironmentVariable(WorkerProcess.HeapLimitVariable), NumberStyles.HexNumber, CultureInfo.InvariantCulture, out long limit) ? limit : 0;
    private readonly object _lock = new();
    private readonly Queue<ArraySegment<byte>> _toProgram = new();
    private readonly Queue<ArraySegment<byte>> _fromProgram = new();
    private readonly ArrayBufferWriter<byte> _partOfLine = new();
    private readonly ProgramCommand _command;
    private readonly LineTaker _take;
    private readonly ITaskContext _context;
    private readonly Process _process;
    private readonly ProgramMessages _messages;
    private readonly Timer _memoryCheck;
    private readonly Thread[] _threads;
    private byte[] _buffer = new byte[BufferBytes];
    private int _used;
    private bool _isInputOver;
    private bool _isInputClosed;
    private bool _isOutputOver;
    private volatile string? _killedBecause;
    private volatile bool _hasUnread;
    private bool _hasStatus;
    private long _lines;
    private long _linesTold;
    private long _told;

    /// <param name="command">The command to start.</param>
    /// <param name="take">Takes the program's lines, on the thread that writes.</param>
    /// <param name="context">The task's context.</param>
    /// <exception cref="MapReduceException">It cannot be started.</exception>
    public ProgramPipe(ProgramCommand command, LineTaker take, ITaskContext context)
    {
        (_command, _take, _context) = (command, take, context);
        try
        {
            _process = command.Start();
        }
        catch (Exception e) when (e is Win32Exception or IOException or InvalidOperationException)
        {
            throw new MapReduceException(JobFailure.UserCode, $"{command} cannot be started: {e.Message}", e);
        }

        _messages = new ProgramMessages(_process.StandardError);
        _threads = [Begin(Feed, "input"), Begin(Read, "output"), Begin(_messages.Read, "messages")];
        _memoryCheck = new Timer(static pipe => ((ProgramPipe)pipe!).CheckMemory(), this, LookEvery, LookEvery);
        AppDomain.CurrentDomain.ProcessExit += Kill;
    }

    /// <summary>Takes a line, without its end.</summary>
    public delegate void LineTaker(ReadOnlySpan<byte> line);

    /// <summary>Writes to the program.</summary>
    /// <exception cref="MapReduceException">The program has failed.</exception>
    /// <exception cref="OperationCanceledException">The task was cancelled.</exception>
    public void Write(ReadOnlySpan<byte> bytes)
    {
        while (bytes.Length > _buffer.Length - _used)
        {
            int part = _buffer.Length - _used;
            bytes[..part].CopyTo(_buffer.AsSpan(_used));
            _used += part;
            bytes = bytes[part..];
            Send();
        }

        bytes.CopyTo(_buffer.AsSpan(_used));
        _used += bytes.Length;
    }

    /// <summary>Ends the program's input, takes the rest of its lines, and waits for its end.</summary>
    /// <exception cref="MapReduceException">The program has failed.</exception>
    /// <exception cref="OperationCanceledException">The task was cancelled.</exception>
    public void Finish()
    {
        Send();
        lock (_lock)
        {
            _isInputOver = true;
            Monitor.PulseAll(_lock);
        }

        // The program may have taken all records at once and still work for hours.
        while (TakeOutput(wait: true)) Look();
        while (!_process.WaitForExit(LookEvery)) Look();

        // A program that it started in the background may still hold its standard error.
        _threads[^1].Join(MessagesGrace);
        Report();
        if (_killedBecause is { } reason) throw new MapReduceException(JobFailure.UserCode, $"{_command} was ended: {reason}");
        if (_process.ExitCode != 0)
            throw new MapReduceException(JobFailure.UserCode, $"{_command} {WorkerEnd.OfProgram(_process.ExitCode)}{_messages.Last}");

        // `head` stops early on purpose, but so does a program that fails in a pipeline, whose status is that of its last program.
        if (_hasUnread || _messages.HasUnread)
            _context.Count($"warning: tasks whose {_command.Role} left input unread; a program in its pipeline may have failed");
        if (_partOfLine.WrittenCount == 0) return;

        // The last line may have no end.
        _take(_partOfLine.WrittenSpan);
        _partOfLine.ResetWrittenCount();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        AppDomain.CurrentDomain.ProcessExit -= Kill;
        _memoryCheck.Dispose();
        Kill(null, EventArgs.Empty);
        lock (_lock)
        {
            _isInputOver = _isOutputOver = true;
            Monitor.PulseAll(_lock);
        }

        foreach (Thread thread in _threads) thread.Join(LookEvery);
        _process.Dispose();
    }

    private static Thread Begin(Action work, string name)
    {
        Thread thread = new(() => work(), 256 * 1024) { IsBackground = true, Name = $"program {name}" };
        thread.Start();
        return thread;
    }

    // Sends the buffer to the program. While the pipe is full, reads the program's output.
    private void Send()
    {
        if (_used == 0) return;
        bool isSent = false;
        while (!isSent)
        {
            _context.Cancellation.ThrowIfCancellationRequested();
            lock (_lock)
            {
                if (_isOutputOver && !_isInputClosed) _isInputClosed = _process.HasExited;
                if (_toProgram.Count < MostBuffers || _isInputClosed)
                {
                    // A program need not read all of its input: `head` does not.
                    if (!_isInputClosed) _toProgram.Enqueue(new ArraySegment<byte>(_buffer, 0, _used));
                    Monitor.PulseAll(_lock);
                    isSent = true;
                }
            }

            while (TakeOutput(wait: !isSent) && isSent)
            {
            }
        }

        if (!_isInputClosed) _buffer = new byte[BufferBytes];
        _used = 0;
        Report();

        // A program that has failed need not be given the rest.
        if (_isInputClosed && _process.HasExited && _process.ExitCode != 0) Finish();
    }

    // Returns false if there is no output: without waiting, none at the moment; with waiting, none ever.
    private bool TakeOutput(bool wait)
    {
        ArraySegment<byte> output;
        lock (_lock)
        {
            if (_fromProgram.Count == 0 && wait && !_isOutputOver) Monitor.Wait(_lock, LookEvery);
            if (!_fromProgram.TryDequeue(out output)) return wait && !_isOutputOver;
            Monitor.PulseAll(_lock);
        }

        Take(output);
        return true;
    }

    private void Take(ReadOnlySpan<byte> output)
    {
        for (int end = output.IndexOf((byte)'\n'); end >= 0; end = output.IndexOf((byte)'\n'))
        {
            _lines++;
            if (_partOfLine.WrittenCount == 0)
            {
                _take(output[..end]);
            }
            else
            {
                Collect(output[..end]);
                _take(_partOfLine.WrittenSpan);
                _partOfLine.ResetWrittenCount();
            }

            output = output[(end + 1)..];
        }

        Collect(output);
    }

    private void Collect(ReadOnlySpan<byte> part)
    {
        try
        {
            _partOfLine.Write(part);
        }
        catch (OutOfMemoryException e)
        {
            throw new MapReduceException(JobFailure.TooLong, $"a line of the output of {_command} does not fit into memory", e);
        }
    }

    private void Feed()
    {
        Stream input = _process.StandardInput.BaseStream;
        try
        {
            while (true)
            {
                ArraySegment<byte> next;
                lock (_lock)
                {
                    while (_toProgram.Count == 0 && !_isInputOver) Monitor.Wait(_lock);
                    if (!_toProgram.TryDequeue(out next)) break;
                    Monitor.PulseAll(_lock);
                }

                input.Write(next);
                input.Flush();
            }

            input.Close();
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            // It does not read any more. Its exit status says whether that is a failure.
            _hasUnread = true;
        }

        lock (_lock)
        {
            _isInputClosed = true;
            _toProgram.Clear();
            Monitor.PulseAll(_lock);
        }
    }

    private void Read()
    {
        Stream output = _process.StandardOutput.BaseStream;
        try
        {
            while (true)
            {
                byte[] buffer = new byte[BufferBytes];
                int read = output.Read(buffer);
                if (read == 0) break;
                lock (_lock)
                {
                    while (_fromProgram.Count >= MostBuffers && !_isOutputOver) Monitor.Wait(_lock);
                    if (_isOutputOver) return;
                    _fromProgram.Enqueue(new ArraySegment<byte>(buffer, 0, read));
                    Monitor.PulseAll(_lock);
                }
            }
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            // The process was killed.
        }

        lock (_lock)
        {
            _isOutputOver = true;
            Monitor.PulseAll(_lock);
        }
    }

    // A task whose status never changes is taken for one that hangs.
    private void Look()
    {
        _context.Cancellation.ThrowIfCancellationRequested();
        Report();
        if (_hasStatus || _lines == _linesTold || Stopwatch.GetElapsedTime(_told) < StatusEvery) return;
        (_linesTold, _told) = (_lines, Stopwatch.GetTimestamp());
        _context.Status(string.Create(CultureInfo.InvariantCulture, $"the program has written {_lines} lines"));
    }

    private void Report()
    {
        while (_messages.TryTakeCount(out string counter, out long by)) _context.Count(counter, by);
        if (_messages.TakeStatus() is not { } status) return;
        _hasStatus = true;
        _context.Status(status);
    }

    private void CheckMemory()
    {
        long most = _command.MemoryBytes ?? WorkerLimitBytes;
        if (most == 0 || _killedBecause is not null || ProcessTree.ResidentBytes(_process) is not { } used || used <= most) return;
        _killedBecause = string.Create(CultureInfo.InvariantCulture, $"it took {used >> 20} MB of memory, the limit is {most >> 20} MB; a larger --memory raises it");
        Kill(null, EventArgs.Empty);
    }

    private void Kill(object? sender, EventArgs e)
    {
        try
        {
            if (!_process.HasExited) _process.Kill(entireProcessTree: true);
        }
        catch (Exception error) when (error is InvalidOperationException or Win32Exception or AggregateException)
        {
            // It ended by itself just now.
        }
    }
}
