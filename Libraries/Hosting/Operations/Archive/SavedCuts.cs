using System.Text;
using System.Text.Json;
using Quorleans.Archive;
using Quorleans.Clerk;

namespace Quorleans.Hosting;

/// <summary>
/// Keeps cuts in the store while they cannot be uploaded, so that they outlast a change of the writer. The tails have their changes. One
/// group needs none of this, because its stamps are cuts. One call at a time.
/// </summary>
/// <param name="site">The archive and the store.</param>
internal sealed class SavedCuts(ArchiveSite site)
{
    private const int EveryMs = 2_000, MostBytes = 4 << 20;
    private static readonly TimeSpan AfterFailure = TimeSpan.FromMilliseconds(250), WhileUseless = TimeSpan.FromMinutes(1);
    private List<(ReadOnlyMemory<byte> Key, Cut Cut)>? _saved;

    /// <summary>The keys' prefix. Its hash tag puts them into one shard.</summary>
    public static ReadOnlySpan<byte> Prefix => "$archive/{cuts}/"u8;

    private bool IsFull => _saved!.Sum(static one => CutQueue.BytesOf(one.Cut)) >= MostBytes;

    /// <summary>Returns the cuts of earlier writers and of this one, the oldest first. Only the first call reads the store.</summary>
    public async Task<Cut[]> ReadAsync(CancellationToken stopping)
    {
        _saved ??= await ScanAsync(stopping);
        return [.. _saved.Select(static one => one.Cut)];
    }

    /// <summary>Takes a cut and saves it, while the node leads but has not taken the archive over.</summary>
    /// <returns>The pause before the next one.</returns>
    public async Task<TimeSpan> CutAsync(CancellationToken stopping)
    {
        await ReadAsync(stopping);
        if (IsFull) return WhileUseless;
        if ((await site.Store.TryCutAsync(stopping)).Cut is not { } cut) return AfterFailure;
        await SaveAsync(cut with { TimeMs = site.CalendarMs }, stopping);
        return IsUseful(cut) ? TimeSpan.FromMilliseconds(EveryMs) : WhileUseless;
    }

    /// <summary>Saves a cut, unless a recent one stands for its time. Call <see cref="ReadAsync"/> first.</summary>
    public async Task SaveAsync(Cut cut, CancellationToken stopping)
    {
        if (!IsUseful(cut) || IsFull || (_saved is [.., var last] && Math.Abs(cut.TimeMs - last.Cut.TimeMs) < EveryMs)) return;
        byte[] key = [.. Prefix, .. Encoding.ASCII.GetBytes(FormattableString.Invariant($"{cut.TimeMs:D15}"))];
        // A write that fails may still have happened.
        _saved!.Add((key, cut));
        await TryAsync(site.Store.Clerk.PutAsync(key, new Record(cut, cut.Changed).Encode(), stopping));
    }

    /// <summary>Deletes the cuts up to a time, for which the archive has its own.</summary>
    public async Task DeleteAsync(long throughMs, CancellationToken stopping)
    {
        IEnumerable<Task> deletions = _saved!.Where(one => one.Cut.TimeMs <= throughMs)
            .Select(one => site.Store.Clerk.DeleteAsync(one.Key, stopping));
        if (await TryAsync(Task.WhenAll(deletions))) _saved!.RemoveAll(one => one.Cut.TimeMs <= throughMs);
    }

    // A full or unavailable store has alarms of its own, and the writer still has the cut in its memory.
    private static async Task<bool> TryAsync(Task write)
    {
        try
        {
            await write;
            return true;
        }
        catch (ClerkException)
        {
            return false;
        }
    }

    private async Task<List<(ReadOnlyMemory<byte> Key, Cut Cut)>> ScanAsync(CancellationToken stopping)
    {
        List<(ReadOnlyMemory<byte> Key, Cut Cut)> found = [];
        ScanPage? page = null;
        do
        {
            page = await site.Store.Clerk.ScanAsync(new() { Prefix = Prefix.ToArray(), Continuation = page?.Continuation }, stopping);
            found.AddRange(page.Items.Select(static item => (item.Key, Record.Decode(item.Value.Span))));
        }
        while (page.Continuation is not null);
        return found;
    }

    private bool IsUseful(Cut cut) => cut.Digests is not null && site.Store.HasSeveralGroups;

    /// <summary>The value of a key.</summary>
    internal sealed record Record(Cut Cut, long[]? Changed)
    {
        public static Cut Decode(ReadOnlySpan<byte> value)
        {
            Record record = JsonSerializer.Deserialize<Record>(value, OwnJson.Web)!;
            return record.Cut with { Changed = record.Changed, HasRecords = true };
        }

        public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(this, OwnJson.Web);
    }
}
