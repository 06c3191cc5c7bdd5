using System.CommandLine;
using Quorleans.Tests.Shared;

namespace Quorleans.Chaos;

/// <summary>The command line.</summary>
internal sealed class ChaosCommand : RootCommand
{
    private const int HeapWithData = 256;
    private readonly Option<double> _minutes = new("--minutes") { Description = "For how long faults are injected.", HelpName = "M", DefaultValueFactory = static _ => 1 };
    private readonly Option<int> _seed = new("--seed") { Description = "What the schedule of faults follows from.", HelpName = "N", DefaultValueFactory = static _ => Random.Shared.Next(1, 1_000_000) };
    private readonly Option<int> _nodes = new("--nodes") { Description = "How many silo processes: 3, 4 or 5.", HelpName = "N", DefaultValueFactory = static _ => 5 };
    private readonly Option<int> _clients = new("--clients") { Description = "How many clients of the workload at once.", HelpName = "N", DefaultValueFactory = static _ => 8 };
    private readonly Option<string[]> _without = new("--without") { Description = $"Faults to leave out: {string.Join(", ", Enum.GetNames<FaultKind>()).ToLowerInvariant()}.", HelpName = "FAULT", AllowMultipleArgumentsPerToken = true };
    private readonly Option<bool> _keep = new("--keep") { Description = "Keep history and logs although nothing was wrong." };
    private readonly Option<bool> _tls = new("--tls") { Description = "Secure the cluster with a secret." };

    private readonly Option<bool> _application = new("--application")
    {
        Description = "Run three processes of a web application with a secret, states, indexes, reminders and streams, not the server.",
    };

    private readonly Option<int> _rate = new("--rate")
    {
        Description = "With --application: the writes per second of all clients.", HelpName = "N", DefaultValueFactory = static _ => 10,
    };

    private readonly Option<bool> _plant = new("--plant")
    {
        Description = "With --application: plant a fault for each checker. The run must end with violations.",
    };

    private readonly Option<bool> _fastDetection = new("--fast-detection")
    {
        Description = "With --application: let Orleans evict a silent silo after four seconds, not after a minute.",
    };

    private readonly Option<bool> _archive = new("--archive")
    {
        Description = "With --application: archive to MinIO, disturb that too, and check 20 restored moments at the end.",
    };

    private readonly Option<bool> _grow = new("--grow")
    {
        Description = "With --application: add three processes after a quarter of the time, and let the autopilot spread the data.",
    };

    private readonly Option<bool> _peaks = new("--peaks")
    {
        Description = "With --application: add peaks of several thousand calls a second, from clients that retry.",
    };

    private readonly Option<bool> _shedding = new("--shedding") { Description = "With --application: call UseQuorleansLoadShedding." };

    private readonly Option<int> _data = new("--data")
    {
        Description = "Load this much cold data first, use it during the faults, and verify all of it at the end.", HelpName = "MB",
    };

    private readonly Option<int> _heap = new("--heap")
    {
        Description = $"The limit of each node's heap [default: {HeapWithData} with --data, otherwise none].", HelpName = "MiB",
    };

    public ChaosCommand()
        : base("Lets silo processes of a real cluster die, hang, lose their network and their disk space under a workload, and checks what clients saw. Exit status 1: a violation; its history and logs are kept.")
    {
        foreach (Option option in (Option[])[_minutes, _seed, _nodes, _clients, _without, _keep, _tls, _data, _heap]) Add(option);
        Option[] ofApplication = [_rate, _plant, _fastDetection, _archive, _grow, _peaks, _shedding];
        foreach (Option option in (Option[])[_application, .. ofApplication]) Add(option);
        Validators.Add(result =>
        {
            bool isApplication = result.GetResult(_application) is { Implicit: false };
            foreach (Option option in isApplication ? (Option[])[_nodes, _data, _tls] : ofApplication)
            {
                if (result.GetResult(option) is { Implicit: false })
                    result.AddError($"{option.Name} {(isApplication ? "cannot be used with" : "needs")} {_application.Name}.");
            }
        });
        Check(_rate, static rate => rate is >= 1 and <= 10_000, "1 to 10000");
        _without.AcceptOnlyFromAmong([.. Enum.GetNames<FaultKind>().Select(static name => name.ToLowerInvariant())]);
        Check(_minutes, static minutes => minutes is > 0 and <= 7 * 24 * 60, "more than 0, and at most a week");
        Check(_nodes, static nodes => nodes is >= 3 and <= 5, "3, 4 or 5");
        Check(_clients, static clients => clients is >= 1 and <= 1000, "1 to 1000");
        Check(_data, static megabytes => megabytes is >= 1 and <= 100_000, "1 to 100000");
        Check(_heap, static mebibytes => mebibytes is >= 128 and <= 1 << 20, "128 to 1048576");
        SetAction(RunAsync);
    }

    private static void Check<T>(Option<T> option, Func<T, bool> isGood, string allowed) => option.Validators.Add(result =>
    {
        if (result.Tokens.Count == 1 && result.GetValueOrDefault<T>() is { } value && !isGood(value)) result.AddError($"{option.Name} must be {allowed}.");
    });

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        using Interruption interruption = new();
        ChaosOptions options = new()
        {
            Duration = TimeSpan.FromMinutes(parsed.GetRequiredValue(_minutes)),
            Seed = parsed.GetRequiredValue(_seed),
            Grows = parsed.GetValue(_grow),
            Nodes = parsed.GetValue(_grow) ? 6 : parsed.GetValue(_application) ? 3 : parsed.GetRequiredValue(_nodes),
            IsApplication = parsed.GetValue(_application),
            Rate = parsed.GetRequiredValue(_rate),
            Plants = parsed.GetValue(_plant),
            DetectsFast = parsed.GetValue(_fastDetection),
            HasArchive = parsed.GetValue(_archive),
            HasPeaks = parsed.GetValue(_peaks),
            Sheds = parsed.GetValue(_shedding),
            Clients = parsed.GetRequiredValue(_clients),
            Without = [.. (parsed.GetValue(_without) ?? []).Select(static name => Enum.Parse<FaultKind>(name, ignoreCase: true))],
            DataMegabytes = parsed.GetValue(_data),
            HeapMebibytes = parsed.GetValue(_heap) is > 0 and int heap ? heap : parsed.GetValue(_data) > 0 ? HeapWithData : null,
            HasTls = parsed.GetValue(_tls),
            Keep = parsed.GetValue(_keep),
        };
        using Log log = new();
        return await new ChaosRun(options, log).RunAsync(interruption);
    }
}
