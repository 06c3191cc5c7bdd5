using Quorleans.Archive;

namespace Quorleans.Hosting;

/// <summary>
/// Deletes unneeded objects. For its first day, a writer counts the time on from its predecessor's last cut, if that is earlier than its
/// clock. So a start with a wrong date expires nothing.
/// </summary>
internal sealed class ArchiveRetention(ArchiveSite site, WriterRegistry registry)
{
    private const string Work = "the archive's deletions";
    private static readonly TimeSpan Probation = TimeSpan.FromDays(1);
    private readonly long _began = site.Time.GetTimestamp();

    /// <summary>Reports an error instead of throwing it, because the archive can be written without deletions.</summary>
    public async Task DeleteAsync(Upkeep upkeep, ArchiveListing listing, CancellationToken stopping)
    {
        (long? nowMs, TimeSpan elapsed) = (site.Time.GetAgreedNow()?.ToUnixTimeMilliseconds(), site.Time.GetElapsedTime(_began));
        if (nowMs is { } clockMs && elapsed < Probation && registry.Accepted is { LastCut: > 0 } found)
            nowMs = Math.Min(clockMs, found.LastCutMs + (long)elapsed.TotalMilliseconds);
        try
        {
            await upkeep.DeleteAsync(listing, nowMs, stopping);
            site.Report(Work, null);
        }
        catch (ArchiveException e)
        {
            site.Report(Work, e);
        }
    }
}
