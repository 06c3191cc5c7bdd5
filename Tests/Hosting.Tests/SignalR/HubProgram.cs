using Microsoft.AspNetCore.Http.Connections;
using Quorleans.HubApplication;
using Quorleans.Tests.Shared;
using Quorleans.Tests.Shared.Processes.Hubs;

namespace Quorleans.Hosting.Tests.SignalR;

/// <summary>A random program of connections, group changes, sends and invocations. A seed gives the same program on each hub.</summary>
/// <remarks>Its model of the groups only says how many notes to wait for. The test compares what two backplanes have delivered.</remarks>
/// <param name="cluster">The processes.</param>
/// <param name="hub">The hub's path.</param>
/// <param name="seed">The seed.</param>
internal sealed class HubProgram(HubProcesses cluster, string hub, int seed) : IAsyncDisposable
{
    private const int Processes = 4, Steps = 60;

    // No two groups differ only in case, because the Redis backplane takes them for one when a connection joins both.
    private static readonly string[] Groups = ["red", "blue", "t:1/x|y {z}", "grün 🙂"], Users = ["ann", "Ann", "bob", "red"];
    private static readonly string[] Kinds = ["All", "AllExcept", "Client", "Clients", "Group", "GroupExcept", "Groups", "User", "Users"];
    private readonly Random _random = new(seed);
    private readonly List<Guest> _guests = [];
    private readonly List<string> _answers = [];
    private int _next;

    /// <summary>The numbers of each connection's notes, as they have arrived.</summary>
    public IEnumerable<int[]> Received => _guests.Select(guest => guest.Visitor.NumbersOf($"{seed}"));

    /// <summary>The results and errors of the invocations.</summary>
    public IReadOnlyList<string> Answers => _answers;

    public async Task RunAsync()
    {
        // These stay, so that a note to all shows that each process has delivered the sender's earlier ones.
        for (int process = 0; process < Processes; process++) await ConnectAsync(process);
        for (int step = 0; step < Steps; step++)
        {
            int process = _random.Next(Processes);
            await (_random.Next(20) switch
            {
                < 3 => ConnectAsync(process),
                < 4 => CloseAsync(),
                < 9 => ChangeGroupAsync(process),
                < 11 => AskAsync(process),
                _ => SendAsync(process),
            });
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (Guest guest in _guests) await guest.Visitor.DisposeAsync();
    }

    private T Pick<T>(IReadOnlyList<T> items) => items[_random.Next(items.Count)];

    private Guest PickOpen() => Pick(_guests.FindAll(static guest => guest.IsOpen));

    private string[] PickSome(string[] names) => [.. Enumerable.Range(0, _random.Next(1, 4)).Select(_ => Pick(names))];

    private async Task ConnectAsync(int process)
    {
        (string? user, string group, bool packs) = (_random.Next(4) == 0 ? null : Pick(Users), Pick(Groups), _random.Next(2) == 0);
        HttpTransportType transport = _random.Next(4) == 0 ? HttpTransportType.LongPolling : HttpTransportType.WebSockets;
        Uri url = cluster.Url(process, user is null ? $"/{hub}" : $"/{hub}?user={user}");
        _guests.Add(new Guest(await Visitor.OpenAsync(url, group, packs, transport), user, [group]));
    }

    private async Task CloseAsync()
    {
        Guest guest = PickOpen();
        if (_guests.IndexOf(guest) < Processes) return;
        guest.IsOpen = false;
        await guest.Visitor.DisposeAsync();
    }

    private async Task ChangeGroupAsync(int process)
    {
        (Guest guest, string group, bool adds) = (PickOpen(), Pick(Groups), _random.Next(3) > 0);
        string path = $"/{hub}/{(adds ? "add" : "remove")}?id={guest.Visitor.Id}&group={Uri.EscapeDataString(group)}";
        Assert.Equal("done", await cluster.PostAsync(process, path));
        _ = adds ? guest.Groups.Add(group) : guest.Groups.Remove(group);
    }

    private async Task AskAsync(int process)
    {
        (string id, string method) = (_random.Next(6) == 0 ? "nobody" : PickOpen().Visitor.Id, Pick(["double", "null", "throw"]));
        _answers.Add(await cluster.PostAsync(process, $"/{hub}/ask?id={id}&method={method}&number={_random.Next(100)}"));
    }

    private async Task SendAsync(int process)
    {
        string kind = Pick(Kinds);
        string[] ids = [.. _guests.Select(static guest => guest.Visitor.Id), "nobody"];
        string[] names = PickSome(kind[0] switch { 'G' => Groups, 'U' => Users, _ => ids });
        Sending notes = new(kind, $"{seed}")
        {
            Names = kind.EndsWith('s') ? names : names[..1],
            Excluded = kind.EndsWith("Except", StringComparison.Ordinal) ? PickSome(ids) : [],
            Count = _random.Next(1, 6), Size = Pick([0, 100, 70_000]), ByGrain = _random.Next(2) == 0 && process < 3 && hub == "room",
        };
        await SendAndCountAsync(process, notes);
        // Redis keeps the order only within a channel. A later note of the same channel shows that an excluded one has been handled.
        if (kind == "GroupExcept") await SendAndCountAsync(process, new Sending("Group", notes.Tag) { Names = notes.Names });
        await SendAndCountAsync(process, new Sending("All", notes.Tag));
        await Eventually.Holds($"the notes of {kind} arrive at /{hub} with the seed {seed}", () => _guests.TrueForAll(HasItsNotes));
    }

    // SignalR itself closes a connection whose client is silent for too long. A failure must tell that from a message that was lost.
    private bool HasItsNotes(Guest guest)
    {
        int[] numbers = guest.Visitor.NumbersOf($"{seed}");
        if (numbers.Length >= guest.Expected) return true;
        string lack = $"Connection {_guests.IndexOf(guest)} of /{hub} has {numbers.Length} of {guest.Expected} notes";
        if (guest.Visitor.End is { } end) Assert.Fail($"{lack}, and has closed: {end}");
        throw Eventually.NotYet($"{lack}, although it is open. It has got {string.Join(", ", numbers)}.");
    }

    private async Task SendAndCountAsync(int process, Sending notes)
    {
        await cluster.SendAsync(process, notes with { First = _next }, hub);
        _next += notes.Count;
        foreach (Guest guest in _guests.Where(guest => guest.IsOpen && !notes.Excluded.Contains(guest.Visitor.Id)))
        {
            guest.Expected += notes.Count * notes.Kind[0] switch
            {
                'A' => 1,
                'G' => notes.Names.Count(guest.Groups.Contains),
                'U' => notes.Names.Count(name => name == guest.User),
                _ => notes.Names.Count(name => name == guest.Visitor.Id),
            };
        }
    }

    private sealed record Guest(Visitor Visitor, string? User, HashSet<string> Groups)
    {
        public bool IsOpen { get; set; } = true;

        public int Expected { get; set; }
    }
}
