using System.Globalization;

namespace Quorleans.Hosting.Tests;

/// <summary>Copies of the guest application on the loopback that name each other, each with a node.</summary>
internal sealed class GuestCluster : IAsyncDisposable
{
    private const int PortsOfOne = 4;
    private readonly string _folder;
    private readonly int _firstPort;
    private readonly string[] _nodes;
    private readonly GuestProcess?[] _copies;

    public GuestCluster(string folder, int count = 3)
    {
        (_folder, _firstPort, _copies) = (folder, Ports.FindRun((count + 1) * PortsOfOne), new GuestProcess?[count]);
        _nodes = [.. Enumerable.Range(0, count).Select(i => string.Create(CultureInfo.InvariantCulture, $"Orleans:Quorleans:Nodes:{i}=127.0.0.1:{PortOf(i) + 3}"))];
    }

    public int Count => _copies.Length;

    /// <summary>Further settings of the copies that <see cref="BeginAsync"/> starts.</summary>
    public string[] Settings { get; init; } = [];

    /// <summary>A copy that runs.</summary>
    public GuestProcess this[int copy] => _copies[copy] ?? throw new InvalidOperationException($"Copy {copy} does not run.");

    /// <summary>Starts those of the copies that are not started, all at the same time, and waits until all of them answer.</summary>
    public async Task StartAsync(params int[] copies)
    {
        foreach (int copy in copies.Where(copy => _copies[copy] is null)) await BeginAsync(copy);
        foreach (int copy in copies) await this[copy].WaitReadyAsync();
    }

    /// <summary>Starts a copy and does not wait.</summary>
    public async Task BeginAsync(int copy) =>
        _copies[copy] = await GuestProcess.BeginAsync(_folder, PortOf(copy),
            [.. _nodes, .. Settings, string.Create(CultureInfo.InvariantCulture, $"Orleans:Quorleans:Node=n{copy + 1}")]);

    /// <summary>Starts a copy again that knows the address of the first node only.</summary>
    public async Task StartFromSeedAsync(int copy)
    {
        _copies[copy] = await GuestProcess.BeginAsync(_folder, PortOf(copy), _nodes[0], string.Create(CultureInfo.InvariantCulture, $"Orleans:Quorleans:Node=n{copy + 1}"));
        await this[copy].WaitReadyAsync();
    }

    /// <summary>Starts a copy without a node. It knows the address of the last node only.</summary>
    public Task<GuestProcess> StartWithoutNodeAsync() =>
        GuestProcess.StartAsync(_folder, PortOf(Count), string.Create(CultureInfo.InvariantCulture, $"Orleans:Quorleans:Nodes:0=127.0.0.1:{PortOf(Count - 1) + 3}"), "Orleans:Quorleans:StoresData=false");

    /// <summary>The port of a copy's gateway.</summary>
    public int GatewayOf(int copy) => PortOf(copy) + 2;

    /// <summary><c>kill -9</c>.</summary>
    public async Task KillAsync(int copy)
    {
        await this[copy].Process.KillAsync();
        await this[copy].DisposeAsync();
        _copies[copy] = null;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        foreach (GuestProcess? copy in _copies)
            if (copy is not null) await copy.DisposeAsync();
    }

    private int PortOf(int copy) => _firstPort + (copy * PortsOfOne);
}
