using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Quorleans.Raft;

namespace Quorleans.Samples.RaftCluster;

/// <summary>
/// The replicated state: a seat belongs to the first guest who asks for it. A command is "SEAT/GUEST", and a query is "SEAT".
/// Both return the seat's guest.
/// </summary>
internal sealed class Seats : IStateMachine
{
    private ImmutableDictionary<string, string> _guests = ImmutableDictionary<string, string>.Empty;

    public string? Validate(ReadOnlyMemory<byte> payload, bool isQuery) =>
        isQuery || payload.Span.Contains((byte)'/') ? null : "A command is SEAT/GUEST.";

    public ReadOnlyMemory<byte> Apply(in LogEntry entry, bool wantResult)
    {
        string[] parts = Encoding.UTF8.GetString(entry.Payload.Span).Split('/', 2);
        string seat = parts[0];
        if (!_guests.ContainsKey(seat)) _guests = _guests.Add(seat, parts[1]);
        return Encoding.UTF8.GetBytes(_guests[seat]);
    }

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> request)
    {
        string seat = Encoding.UTF8.GetString(request.Span);
        return Encoding.UTF8.GetBytes(_guests.GetValueOrDefault(seat, ""));
    }

    // The dictionary is immutable, so another thread can write it out while further commands are applied.
    public ISnapshotView Capture() => new View(_guests);

    public object Load(Stream source, CancellationToken cancellationToken) =>
        JsonSerializer.Deserialize<ImmutableDictionary<string, string>>(source)!;

    public void Install(object loaded) => _guests = (ImmutableDictionary<string, string>)loaded;

    private sealed class View(ImmutableDictionary<string, string> guests) : ISnapshotView
    {
        public void WriteTo(Stream destination, CancellationToken cancellationToken) => JsonSerializer.Serialize(destination, guests);

        public void Dispose() { }
    }
}
