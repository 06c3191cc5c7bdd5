using System.Text;
using Quorleans.Archive;
using Quorleans.KeyValue;

namespace Quorleans.Simulation;

/// <summary>A cut, with the time in which it was taken.</summary>
internal sealed record TakenCut(Guid Run, Cut Cut, long CallUs, long ReturnUs);

/// <summary>
/// The archive of a run, and its checks. At the end, each acknowledged cut must be there. Each one with a base is restored,
/// and joins the history as a transaction that reads all keys.
/// </summary>
/// <param name="all">The clients that capture.</param>
/// <param name="watches">Has the nodes' recent changes.</param>
/// <param name="fail">Reports a violation.</param>
internal sealed class SimulatedArchive(SimulatedCaptures all, SimulatedWatches watches, Action<string, string> fail)
{
    private int _basesBefore;

    public SimulatedCaptures All => all;

    public SortedDictionary<string, byte[]> Objects { get; } = new(StringComparer.Ordinal);

    public List<SimulatedArchiver> Writers { get; } = [];

    /// <summary>The cuts whose upload was acknowledged.</summary>
    public List<TakenCut> Stored { get; } = [];

    /// <summary>The number of complete bases.</summary>
    public int Bases { get; set; }

    /// <summary>Whether a base was completed since the faults have stopped.</summary>
    public bool HasHealed => Bases > _basesBefore;

    public Task<byte[]?> ReadChangesAsync(SimulatedNode node, byte[] request) => watches.NodeOf(node).ReadAsync(request);

    public void Calm()
    {
        _basesBefore = Bases;
        foreach (SimulatedArchiver writer in Writers) writer.Storage.IsCalm = true;
    }

    /// <summary>Restores all cuts. The storage answers at once, so it is complete when it returns.</summary>
    public void Check() => all.Run(async () =>
    {
        using SimulatedStorage storage = new(Objects, null, static _ => Task.CompletedTask);
        ArchiveObjects objects = new(storage, new ArchiveKeys(null));
        ArchiveReader reader = await ArchiveReader.OpenAsync(objects, default).ConfigureAwait(false);
        List<StoredObject> bases = await reader.OpenBasesAsync([], default).ConfigureAwait(false);
        Dictionary<(Guid Run, long Number), (StoredObject Holder, Cut Cut)> found = [];
        await foreach (StoredObject stored in objects.OpenAsync(reader.Listing.Cover(0).Select(static name => name.Text), default)
            .ConfigureAwait(false))
        {
            await foreach (Cut cut in objects.ReadCutsAsync([stored], default).ConfigureAwait(false))
                found[(stored.Header.Run, cut.Number)] = (stored, cut);
        }

        foreach (TakenCut taken in Stored)
        {
            if (!found.TryGetValue((taken.Run, taken.Cut.Number), out (StoredObject Holder, Cut Cut) own)
                || own.Cut.TimeMs != taken.Cut.TimeMs)
                fail("the archive keeps what it has acknowledged", $"it lacks cut {taken.Cut.Number} of {taken.ReturnUs} us");
            else if (bases.Exists(basis => basis.Header.Run == taken.Run && basis.Header.LastCut <= taken.Cut.Number))
                await RestoreAsync(taken, (await reader.TryOpenAsync(own.Holder, own.Cut, null, default).ConfigureAwait(false))!)
                    .ConfigureAwait(false);
        }
    });

    private async Task RestoreAsync(TakenCut taken, RestorePoint point)
    {
        Dictionary<string, Change> items = await point.ReadAsync(KeyRange.All, default)
            .ToDictionaryAsync(static item => Encoding.Latin1.GetString(item.Key.Span)).ConfigureAwait(false);
        // The store gives the keys of pending operations their versions later.
        ObservedCapture restored = new(taken.CallUs, taken.ReturnUs) { HasVersions = taken.Cut.Pending.Length == 0 };
        foreach (string key in all.Workload.Keys)
            restored.Reads.Add(
                items.TryGetValue(key, out Change item) ? (key, Encoding.ASCII.GetString(item.Value.Span), item.Revision) : (key, null, 0));
        all.Workload.Captures.Add(restored);
        all.Marks.Reached(restored.HasVersions ? "archive: a cut is restored" : "archive: a cut with pending operations is restored");
    }
}
