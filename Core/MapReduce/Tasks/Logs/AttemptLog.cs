using System.ComponentModel;
using System.Text;

namespace Quorleans.MapReduce.Tasks;

/// <summary>
/// The log of an attempt: lines with their time, in a file of limited size. If the log cannot be written, the attempt continues.
/// Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class AttemptLog : IDisposable
{
    /// <summary>The maximum length of a file.</summary>
    public const int MostBytes = 256 * 1024;

    /// <summary>The format of a line's time.</summary>
    internal const string StampFormat = "yyyy-MM-dd HH:mm:ss.fff'Z '";

    private readonly Lock _lock = new();
    private readonly string _path = "";
    private readonly TimeProvider? _time;
    private Stream? _file;
    private long _written;
    private bool _full;

    /// <param name="path">The file, created with the first line. Its folder must exist. An existing file is continued.</param>
    /// <param name="time">The clock.</param>
    public AttemptLog(string path, TimeProvider time) => (_path, _time) = (path, time);

    /// <param name="to">Receives the lines without their time: for a worker, whose lines are added to a log in another process.</param>
    public AttemptLog(Stream to) => _file = to;

    /// <summary>Adds text; each of its lines becomes one.</summary>
    public void Write(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        lock (_lock)
        {
            if (_full) return;
            string? stamp = _time?.GetUtcNow().ToString(StampFormat, System.Globalization.CultureInfo.InvariantCulture);
            StringBuilder lines = new();
            foreach (ReadOnlySpan<char> line in text.AsSpan().TrimEnd('\n').EnumerateLines()) lines.Append(stamp).Append(line).Append('\n');
            Append(Encoding.UTF8.GetBytes(lines.ToString()));
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_lock)
        {
            _full = true;
            _file?.Dispose();
            _file = null;
        }
    }

    private void Append(byte[] bytes)
    {
        try
        {
            _file ??= PrivateFiles.Open(_path, FileMode.Append, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete, bufferBytes: 0);
            if (_written + bytes.Length > MostBytes)
            {
                bytes = "… the log is full\n"u8.ToArray();
                _full = true;
            }

            _file.Write(bytes);
            _written += bytes.Length;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _full = true;
        }
    }
}
