using Quorleans.Clerk;
using Quorleans.GrainInterfaces;

namespace Quorleans.Client;

/// <summary>Proves that a cluster's writes reach an archive: it writes a mark, and finds it in a restore point.</summary>
internal static class ArchiveProbe
{
    private const string Failure = "The cluster's writes do not reach the archive";

    // An election or a new base can delay a restore point.
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    /// <returns>The problem; null if the mark has arrived, or cannot be written for a reason that is only worth a warning.</returns>
    public static async Task<string?> RunAsync(OpenArchive archive, IClerk store, TextWriter warnings, CancellationToken cancellationToken)
    {
        ArchiveStatus status = archive.Status!;
        if (status.IsForeign) return DescribeForeign();
        try
        {
            if (await archive.AwaitPointAsync(store, Timeout, cancellationToken) is not null) return null;
            return $"{Failure}: a mark has not arrived within a minute. {status.Problem ?? "`doctor` shows the cause."}";
        }
        catch (ClerkException e) when (e.Error is ClerkError.Invalid or ClerkError.KeyReserved or ClerkError.DiskFull)
        {
            // A user who may only read can still check the archive's content.
            warnings.WriteLine($"warning: no mark was written, so the check does not show that new writes are archived. {e.Message}");
            return null;
        }
        catch (ClerkException e)
        {
            return $"The cluster has not taken the mark that would show that its writes are archived. {e.Message}";
        }
    }

    private static string DescribeForeign() =>
        $"{Failure}, which another cluster has written. If this one replaces it, as after `recover`, run: archive adopt";
}
