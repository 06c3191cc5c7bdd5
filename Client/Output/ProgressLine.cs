using System.Globalization;

namespace Quorleans.Client;

/// <summary>Shows the progress of a long command on standard error: on a terminal in one line that changes, elsewhere every ten seconds.</summary>
/// <param name="output">The output.</param>
/// <param name="time">The clock.</param>
/// <param name="what">The finished action, such as <c>restored</c>.</param>
/// <param name="noun">The things that are counted.</param>
internal sealed class ProgressLine(ClientOutput output, TimeProvider time, string what, string noun = "keys") : IDisposable
{
    private const long Mebibyte = 1 << 20;
    private readonly TimeSpan _pause = output.IsErrorTerminal ? TimeSpan.FromMilliseconds(200) : TimeSpan.FromSeconds(10);
    private readonly long _start = time.GetTimestamp();
    private long _saidAt = time.GetTimestamp();
    private int _width;

    /// <summary>Reports progress.</summary>
    /// <param name="keys">The number of keys so far.</param>
    /// <param name="bytes">The number of bytes so far; 0 if only keys are counted.</param>
    /// <param name="allBytes">The total number of bytes; 0 if unknown.</param>
    public void Report(long keys, long bytes = 0, long allBytes = 0)
    {
        if (time.GetElapsedTime(_saidAt) < _pause) return;
        _saidAt = time.GetTimestamp();
        double seconds = Math.Max(0.001, time.GetElapsedTime(_start).TotalSeconds);
        string share = allBytes > 0 ? string.Create(CultureInfo.InvariantCulture, $"{Math.Min(100, 100 * bytes / allBytes)} %, ") : "";
        string size = bytes > 0 ? string.Create(CultureInfo.InvariantCulture, $", {bytes / Mebibyte} MiB, {bytes / seconds / Mebibyte:F1} MiB/s") : "";
        Show(string.Create(CultureInfo.InvariantCulture, $"{share}{keys} {noun} {what}{size}"));
    }

    /// <summary>Reports a part of a known number. The first report and the last one always show.</summary>
    public void ReportPart(int done, int all)
    {
        if (_width > 0 && done < all && time.GetElapsedTime(_saidAt) < _pause) return;
        _saidAt = time.GetTimestamp();
        Show(string.Create(CultureInfo.InvariantCulture, $"{done} of {all} {noun} {what}"));
    }

    private void Show(string text)
    {
        if (output.IsErrorTerminal) output.Error.Write($"\r{text.PadRight(_width)}");
        else output.Error.WriteLine(text);
        _width = text.Length;
    }

    /// <summary>Clears the line.</summary>
    public void Dispose()
    {
        if (output.IsErrorTerminal && _width > 0) output.Error.Write($"\r{new string(' ', _width)}\r");
    }
}
