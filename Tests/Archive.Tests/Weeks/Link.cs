namespace Quorleans.Archive.Tests;

/// <summary>The link to a bucket. Uploads that run together get equal shares of it.</summary>
/// <param name="bytesPerSecond">Its rate.</param>
/// <param name="delayMs">The further time of each upload.</param>
internal sealed class Link(int bytesPerSecond, int delayMs = 0)
{
    private const int PiecesPerSecond = 20;
    private readonly List<(string Name, int Bytes)> _sent = [];
    private double _freeAtMs;

    /// <summary>The bytes of the uploads to a folder so far; of all for an empty name.</summary>
    public long SentTo(string folder) =>
        _sent.Where(one => one.Name.StartsWith(folder, StringComparison.Ordinal)).Sum(static one => (long)one.Bytes);

    public async Task SendAsync(string name, int bytes, TimeProvider clock)
    {
        _sent.Add((name, bytes));
        for (int piece = bytesPerSecond / PiecesPerSecond; bytes > 0; bytes -= piece)
        {
            double nowMs = clock.GetElapsedTime(0).TotalMilliseconds;
            _freeAtMs = Math.Max(_freeAtMs, nowMs) + (1000.0 * Math.Min(bytes, piece) / bytesPerSecond);
            await Task.Delay(TimeSpan.FromMilliseconds(_freeAtMs - nowMs), clock);
        }

        await Task.Delay(TimeSpan.FromMilliseconds(delayMs), clock);
    }
}
