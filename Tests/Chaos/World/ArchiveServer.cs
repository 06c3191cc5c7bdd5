using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Quorleans.Archive;
using Quorleans.Client;
using Quorleans.KeyValue;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Chaos;

/// <summary>The S3 server of the application's archive, with its faults. Afterwards it restores random moments, and checks them.</summary>
internal sealed partial class ArchiveServer(ChaosWorld world, Log log) : IAsyncDisposable
{
    private const int Moments = 20, StartedMoments = 2, LagMs = 2_000;
    private readonly Minio _minio = new(Path.Combine(world.Folder, "minio"), world.Network?.ClientAddress ?? "127.0.0.1");

    /// <summary>Starts the server, and gives the processes that start later the setting.</summary>
    public async Task StartAsync()
    {
        await _minio.StartAsync();
        Environment.SetEnvironmentVariable("Orleans__Quorleans__Archive", _minio.Location);
    }

    /// <summary>Pauses the server, or kills it, for some time.</summary>
    public async Task DisturbAsync(Step step, CancellationToken stop)
    {
        (TimeSpan time, bool pauses) = (step.For(2, 25), step.First % 2 == 0);
        log.Say($"the archive's server is {(pauses ? "paused" : "killed")}, for {time.TotalSeconds:F1} s");
        await (pauses ? _minio.Process!.SignalAsync("STOP") : _minio.Process!.KillAsync());
        await Pause.ForAsync(time, stop);
        await (pauses ? _minio.Process.SignalAsync("CONT") : _minio.StartAsync());
    }

    /// <summary>Checks the archive, after the last fault and the last write.</summary>
    public async Task CheckAsync(Api api, ICluster cluster, int seed)
    {
        using OpenArchive archive = new(_minio.Location, new ArchiveKeys(null), TimeProvider.System);
        bool hasHealed = await api.WaitAsync(async () =>
            await archive.AwaitPointAsync(Clerk.SystemKeys.ForSystemKeys(cluster.Clerk), CancellationToken.None) is not null);
        if (!hasHealed) log.Violate("archive: no restore point arises after the last fault");
        ArchiveReader reader = await archive.ReadAsync(CancellationToken.None);
        ArchiveCheck check = new(reader, static (_, _) => { });
        await check.RunAsync(CancellationToken.None);
        foreach (string problem in check.Problems) log.Violate($"archive: {problem}");
        if (check.Digests == 0) log.Violate("archive: no restore point was compared with the store's digests");
        List<StoredObject> bases = await reader.OpenBasesAsync([], CancellationToken.None);
        foreach (string reason in bases.Select(static one => one.Header.Gap).OfType<string>().Distinct())
            log.Violate($"archive: it has lost changes, because {reason}");

        TimeRange[] times = (await reader.SummarizeAsync(CancellationToken.None)).Times;
        long[] acknowledged = [.. api.Requests.Values.Select(static one => one.AcknowledgedMs).OfType<long>().Order()];
        if (!acknowledged.Any(IsOffered))
        {
            log.Violate("archive: it covers no moment at which a write was acknowledged");
            return;
        }

        List<long> restored = [];
        foreach (long timeMs in new Random(seed).GetItems(acknowledged, Moments))
        {
            try
            {
                await CheckAsync(api, await reader.FindAsync(timeMs, CancellationToken.None));
                restored.Add(timeMs);
            }
            catch (ArchiveException e)
            {
                if (IsOffered(timeMs)) log.Violate($"archive at {TimeRange.FormatExactly(timeMs)}: it is offered, but fails: {e.Message}");
            }
        }

        foreach (long timeMs in restored.Take(StartedMoments)) await CheckDeliveriesAsync(timeMs);
        foreach ((TimeRange before, TimeRange after) in times.Zip(times.Skip(1)))
        {
            int writes = acknowledged.Count(timeMs => before.ToMs < timeMs && timeMs < after.FromMs);
            log.Say($"archive: a gap from {log.SecondsAt(before.ToMs):F1} to {log.SecondsAt(after.FromMs):F1} s has {writes} writes");
        }

        log.Say($"archive: it begins at {log.SecondsAt(times[0].FromMs):F1} s, and the writes at {log.SecondsAt(acknowledged[0]):F1} s");
        double offered = 100.0 * acknowledged.Count(IsOffered) / acknowledged.Length;
        log.Say($"archive: {times.Length - 1} gaps; it offers the moments of {offered:F1} % of {acknowledged.Length} acknowledged writes");
        log.Say($"archive: {restored.Count} of {Moments} such moments restore ({100 * restored.Count / Moments} %)");

        bool IsOffered(long timeMs) => times.Any(range => range.FromMs <= timeMs && timeMs <= range.ToMs);
    }

    public ValueTask DisposeAsync() => _minio.DisposeAsync();

    /// <summary>Compares one restore point with the requests.</summary>
    internal static IEnumerable<string> Check(
        long timeMs, Dictionary<string, long[]> states, IEnumerable<KeyValuePair<string, Api.Request>> requests)
    {
        foreach ((string path, Api.Request request) in requests)
        {
            if (path.Split('/') is not ["", ("lists" or "transfers") and var kind, var key, var number]) continue;
            bool isThere = Of($"{(kind == "lists" ? "list" : "payer")}/{key}").Contains(long.Parse(number, CultureInfo.InvariantCulture));
            if (!isThere && request.AcknowledgedMs <= timeMs - LagMs)
                yield return $"it lacks {path}, acknowledged {timeMs - request.AcknowledgedMs} ms before";
            if (isThere && request.SentMs > timeMs + LagMs) yield return $"it has {path}, sent {request.SentMs - timeMs} ms later";
        }

        // No grain is ahead of the one that pays it.
        foreach ((string name, long[] booked) in states)
        {
            string? source = name.Split('/') switch { ["bank", var key] => $"payer/{key}", ["payee", var key] => $"bank/{key}", _ => null };
            if (source is not null && !Of(source).Take(booked.Length).SequenceEqual(booked))
                yield return $"{name} has [{string.Join(' ', booked)}], but {source} has [{string.Join(' ', Of(source))}]";
        }

        long[] Of(string grain) => states.GetValueOrDefault(grain, []);
    }

    [GeneratedRegex(@"^\$grains/\{test/((?:list|payer|bank|payee)/[^}]*)\}/[^/]*$")]
    private static partial Regex StateKey();

    [GeneratedRegex(@"""Items"":.*?""\$values"":\[([0-9,]*)\]")]
    private static partial Regex Numbers();

    private async Task CheckAsync(Api api, RestorePoint point)
    {
        Dictionary<string, long[]> states = [];
        Dictionary<string, ReadOnlyMemory<byte>> items = await point.ReadAsync(KeyRange.All, CancellationToken.None)
            .Where(static item => item.Key.Span.StartsWith("$grains/"u8))
            .ToDictionaryAsync(static item => Encoding.ASCII.GetString(item.Key.Span), static item => item.Value);
        foreach ((string name, ReadOnlyMemory<byte> record) in items)
        {
            if (StateKey().Match(name) is not { Success: true } key) continue;

            // The numbers come first. The record of a state in parts has the id of their write after its first two bytes.
            ReadOnlyMemory<byte> json = items.GetValueOrDefault($"{name}/parts/{Convert.ToHexString(record.Span[2..18])}/0000", record);
            string numbers = Numbers().Match(Encoding.Latin1.GetString(json.Span)).Groups[1].Value;
            states[key.Groups[1].Value] =
                [.. numbers.Split(',', StringSplitOptions.RemoveEmptyEntries)
                    .Select(static text => long.Parse(text, CultureInfo.InvariantCulture))];
        }

        foreach (string problem in Check(point.Cut.TimeMs, states, api.Requests).Take(3))
            log.Violate($"archive at {TimeRange.FormatExactly(point.Cut.TimeMs)}: {problem}");
    }

    // The events that were on their way must arrive, each once.
    private async Task CheckDeliveriesAsync(long timeMs)
    {
        string at = TimeRange.FormatExactly(timeMs), data = Path.Combine(world.Folder, $"restored-{timeMs}");
        if (Directory.Exists(data)) return;
        if (await ClientApplication.RunAsync(["archive", "restore", "--archive", _minio.Location, "--at", at, "--to", data]) != 0)
            log.Violate($"archive at {at}: it cannot be restored");
        NodePlace place = NodePlace.OnLoopback(1)[0] with { Data = data };
        string[] command = ApplicationCommand.Of(place, [place], plants: false);
        await using ChildProcess process = await ChildProcess.StartAsync(command[0], command[1..], log: data + ".log");
        using Api api = new(
            [new Uri(FormattableString.Invariant($"http://127.0.0.1:{place.FirstPort + 2}"))], TimeSpan.FromMinutes(3), log);
        Transfers transfers = new(api, 0, log);
        await transfers.CheckAsync();
        await new Deadlines(api, log).CheckAsync();
    }
}
