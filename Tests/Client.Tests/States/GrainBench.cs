using System.Text;
using System.Text.Json;
using Quorleans.Client.States;
using Quorleans.Client.Tests.Fakes;
using Quorleans.Providers.Reminders;
using Quorleans.Providers.States;
using Quorleans.Providers.Storage;
using Quorleans.Tests.Shared;

namespace Quorleans.Client.Tests.States;

/// <summary>The result of a command.</summary>
internal sealed record Ran(int Status, byte[] Bytes, string Error)
{
    public string Out => Encoding.UTF8.GetString(Bytes);

    public string[] Lines => Out.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    public JsonElement[] Json => [.. Lines.Select(static line => JsonElement.Parse(line))];

    /// <summary>Runs a command line with a console of its own.</summary>
    public static async Task<Ran> OfAsync(
        IClusterConnector connector, string[] args, byte[]? input = null, bool isTerminal = false, TimeProvider? time = null)
    {
        using MemoryStream output = new();
        await using StringWriter error = new();
        using ClientOutput both = new(output, error, isTerminal);
        int status = await new ClientApplication(ContextOf(connector, both, input, time)).RunCommandAsync(args, Interrupts.None());
        return new Ran(status, output.ToArray(), error.ToString());
    }

    public static ClientContext ContextOf(
        IClusterConnector connector, ClientOutput output, byte[]? input = null, TimeProvider? time = null) => new()
    {
        Output = output, Connector = connector, Input = () => new MemoryStream(input ?? []), Time = time ?? TimeProvider.System,
        NodeAdmin = static _ => throw new NotSupportedException(), DemoCluster = static () => throw new NotSupportedException(),
    };

    public Ran Succeeds()
    {
        Assert.True(Status == ExitCode.Ok, $"status {Status}: {Error}");
        return this;
    }

    public void Fails(int status, string message)
    {
        Assert.Contains(message, Error, StringComparison.Ordinal);
        Assert.Single(Error.Split('\n', StringSplitOptions.RemoveEmptyEntries));
        Assert.Equal(status, Status);
    }
}

/// <summary>The console on a store in memory, whose states are written as the storage provider writes them.</summary>
internal sealed class GrainBench : IDisposable
{
    public static readonly StateScope Shop = new("shop", "");
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    public GrainBench() => Store = new GrainStore(Cluster);

    public FakeCluster Cluster { get; } = new();

    public GrainStore Store { get; }

    /// <summary>The console's clock.</summary>
    public TimeProvider Time { get; set; } = PacedTime.Still;

    public static GrainId Cart(string key) => GrainId.Create("cart", key);

    public static ReminderEntry Reminder(GrainId grain, string name = "care", int minutes = 1) => new()
    {
        GrainId = grain, ReminderName = name, Period = TimeSpan.FromMinutes(minutes) + TimeSpan.FromTicks(1),
        StartAt = new DateTime(2999, 1, 2, 3, 4, 5, DateTimeKind.Utc).AddTicks(7),
    };

    public string PathOf(string name) => Path.Combine(_folder.Path, name);

    public Task<Ran> RunAsync(params string[] args) => Ran.OfAsync(Cluster, args, time: Time);

    public Task<Ran> PipeAsync(string input, params string[] args) =>
        Ran.OfAsync(Cluster, args, Encoding.UTF8.GetBytes(input), time: Time);

    public Task<string> WriteAsync(GrainId grain, string? json, string name = "cart", StateScope? scope = null) =>
        WriteBytesAsync(grain, json is null ? null : Encoding.UTF8.GetBytes(json), name, scope);

    /// <returns>The new ETag.</returns>
    public async Task<string> WriteBytesAsync(GrainId grain, byte[]? content, string name = "cart", StateScope? scope = null)
    {
        StateKey key = (scope ?? Shop).StateOf(grain, name);
        return (await Store.WriteAsync(key, (await Store.ReadAsync(key, default)).ETag, content, default)).Text!;
    }

    public async Task<byte[]?> ReadBytesAsync(GrainId grain, string name = "cart", StateScope? scope = null) =>
        (await Store.ReadAsync((scope ?? Shop).StateOf(grain, name), default)).Content;

    public async Task<string?> ReadAsync(GrainId grain, string name = "cart", StateScope? scope = null) =>
        await ReadBytesAsync(grain, name, scope) is { } content ? Encoding.UTF8.GetString(content) : null;

    public async Task PurgeAsync(GrainId grain)
    {
        StateKey key = Shop.StateOf(grain, "cart");
        await Store.States.DeleteAsync(key, new object(), (await Store.ReadAsync(key, default)).ETag.Text, default);
    }

    public Task RemindAsync(ReminderEntry entry, StateScope? scope = null) =>
        Store.Clerk.PutAsync((scope ?? Shop).Reminders().Of(entry.GrainId, entry.ReminderName), ReminderRow.Encode(entry));

    public Task<List<ReminderEntry>> RemindersAsync() =>
        new ReminderCatalog(RangeReaders.Of(Store.Clerk)).ListAsync(default, null, default).Select(static one => one.Entry).ToListAsync()
            .AsTask();

    public void Dispose() => _folder.Dispose();
}
