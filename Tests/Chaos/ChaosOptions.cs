using System.Globalization;

namespace Quorleans.Chaos;

/// <summary>Options of a run.</summary>
internal sealed record ChaosOptions
{
    /// <summary>For how long faults are injected.</summary>
    public required TimeSpan Duration { get; init; }

    /// <summary>The seed of the schedule.</summary>
    public required int Seed { get; init; }

    /// <summary>How many silo processes.</summary>
    public required int Nodes { get; init; }

    /// <summary>How many clients of the workload.</summary>
    public required int Clients { get; init; }

    /// <summary>Whether the processes are an application instead of the server.</summary>
    public bool IsApplication { get; init; }

    /// <summary>The steps per second of all clients of the application, at most.</summary>
    public int Rate { get; init; }

    /// <summary>Whether the application breaks its promises on purpose.</summary>
    public bool Plants { get; init; }

    /// <summary>Whether the application calls <c>UseQuorleansFailureDetection</c>.</summary>
    public bool DetectsFast { get; init; }

    /// <summary>Whether the application writes an archive to MinIO.</summary>
    public bool HasArchive { get; init; }

    /// <summary>Whether the application begins with three of its nodes, and places its grains beside their data.</summary>
    public bool Grows { get; init; }

    /// <summary>Whether the application gets peaks of traffic.</summary>
    public bool HasPeaks { get; init; }

    /// <summary>Whether the application calls <c>UseQuorleansLoadShedding</c>.</summary>
    public bool Sheds { get; init; }

    /// <summary>Faults that are left out.</summary>
    public IReadOnlyList<FaultKind> Without { get; init; } = [];

    /// <summary>The size of the cold data in MB; 0 for none.</summary>
    public int DataMegabytes { get; init; }

    /// <summary>The limit of each node's heap in MiB; null for none.</summary>
    public int? HeapMebibytes { get; init; }

    /// <summary>Whether all connections have TLS.</summary>
    public bool HasTls { get; init; }

    /// <summary>Whether history and logs are kept in any case.</summary>
    public bool Keep { get; init; }

    /// <summary>The command that has the same schedule.</summary>
    public string Command
    {
        get
        {
            string without = Without.Count == 0 ? "" : $" --without {string.Join(' ', Without).ToLowerInvariant()}";
            string mode = IsApplication ? $"--application --rate {Rate}{(Plants ? " --plant" : "")}" : $"--nodes {Nodes}";
            return string.Create(CultureInfo.InvariantCulture,
                $"dotnet run -c Release --project Tests/Chaos -- --minutes {Duration.TotalMinutes:0.###} --seed {Seed} {mode}")
                + FormattableString.Invariant($" --clients {Clients}{without}")
                + (DataMegabytes > 0 ? FormattableString.Invariant($" --data {DataMegabytes}") : "")
                + (HeapMebibytes is { } heap ? FormattableString.Invariant($" --heap {heap}") : "")
                + (DetectsFast ? " --fast-detection" : "")
                + (HasArchive ? " --archive" : "")
                + (Grows ? " --grow" : "")
                + (HasPeaks ? " --peaks" : "")
                + (Sheds ? " --shedding" : "")
                + (HasTls ? " --tls" : "");
        }
    }
}
