namespace Quorleans.Providers.Backplanes;

// The stop of a process. Orleans' clients give up a stopping silo's gateway, and the silos forget its routes. So such a silo cannot count
// on reaching a client, or on its answer. It gives the batches that nobody has confirmed to a running process, which relays them.
internal sealed partial class Backplane
{
    private const long Relays = 1;
    private const int MostRelaysAsked = 3;

    // The number of the processes that were active at the stop.
    private int _leftPeers;

    /// <summary>Sends each process its whole queue in a last batch. Each call waits for up to <see cref="CallTimeout"/>.</summary>
    /// <param name="maxBytes">The largest batch that can be sent.</param>
    public async Task LeaveAsync(int maxBytes)
    {
        List<(string Address, Batch Batch)> parcels = TakeLastBatches(maxBytes);
        (long, Exception? Failure)[] answers =
            await Task.WhenAll(parcels.ConvertAll(parcel => TryCallAsync(parcel.Address, parcel.Batch))).ConfigureAwait(false);
        string[] reachable = [.. parcels.Where((_, i) => answers[i].Failure is null).Select(static parcel => parcel.Address).Distinct()];
        IEnumerable<(string Address, Batch Batch)> unconfirmed = parcels.Where((_, i) => answers[i].Failure is not null);
        await Task.WhenAll(unconfirmed.Select(parcel => HandOverAsync(parcel.Address, parcel.Batch, reachable))).ConfigureAwait(false);
    }

    private List<(string Address, Batch Batch)> TakeLastBatches(int maxBytes)
    {
        List<(string Address, Batch Batch)> parcels = [];
        lock (_lock)
        {
            (_isLeaving, _leftPeers) = (true, _active.Count);
            foreach (Peer peer in _hasJoined ? _active.ToArray() : [])
            {
                parcels.AddRange(peer.Relayed.Select(batch => (peer.Address, batch)));
                peer.Relayed.Clear();
                Batch last = new(_address, peer.Queue.First, peer.Queue.Peek(int.MaxValue, maxBytes), IsLast: true);
                parcels.Add((peer.Address, last));
                drops.Add(Deactivate(peer) - last.Messages.Length, "stop", () =>
                    $"This process stops, and its queue for the process {peer.Address} does not fit into one of Orleans' messages.");
            }
        }

        return parcels;
    }

    private void ReportLateMessage() => drops.Add(_leftPeers, "stop", static () =>
        "A message was sent after this process's silo or Orleans client had stopped. Send it earlier, as at ApplicationStopping.");

    private async Task HandOverAsync(string address, Batch batch, string[] reachable)
    {
        foreach (string relay in reachable.Where(relay => relay != address).Take(MostRelaysAsked))
        {
            (long answer, _) = await TryCallAsync(relay, batch with { RelayTo = address }).ConfigureAwait(false);
            if (answer == Relays) return;
        }

        drops.Add(batch.Messages.Length, "stop", () =>
            $"This process stops. The process {address} has not confirmed its last messages, and no other process can relay them.");
    }

    private bool TryTakeToRelay(string address, Batch batch)
    {
        lock (_lock)
        {
            if (!_peers.TryGetValue(address, out Peer? peer)) return false;
            if (peer.HasEnded) return true;
            long bytes = peer.Relayed.Append(batch).Sum(SendQueue.BytesOf);
            if (!peer.IsActive || bytes > QueueBytes) return false;
            peer.Relayed.Add(batch);
            if (peer.Failure is null) Wake(peer);
            return true;
        }
    }
}
