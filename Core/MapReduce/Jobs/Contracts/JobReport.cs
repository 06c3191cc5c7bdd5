using System.Collections.ObjectModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Quorleans.MapReduce;

/// <summary>The report of a job, while it runs and after its end. A chain of jobs has one for each of them, which are the steps of a job on a cluster.</summary>
public sealed record JobReport : StepFigures
{
    /// <summary>The name of the report in an output folder.</summary>
    public const string FileName = "_job.json";

    /// <summary>The job's name.</summary>
    public string Job { get; init; } = "";

    /// <summary>The skipped files and folders.</summary>
    public IReadOnlyList<SkippedInput> SkippedInputs { get; init; } = [];

    /// <summary>The positions of the first bad records.</summary>
    public IReadOnlyList<string> BadRecordPlaces { get; init; } = [];

    /// <summary>The number of different keys.</summary>
    public long Groups { get; init; }

    /// <summary>The number of records written.</summary>
    public long OutputRecords { get; init; }

    /// <summary>The duration of the maps in seconds; 0 before the job's end.</summary>
    public double MapSeconds { get; init; }

    /// <summary>The duration of the job in seconds, without its publication; 0 before its end.</summary>
    public double Seconds { get; init; }

    /// <summary>The counters of user code, by name.</summary>
    public IReadOnlyDictionary<string, long> Counters { get; init; } = ReadOnlyDictionary<string, long>.Empty;

    /// <summary>The reports of a chain as JSON.</summary>
    /// <param name="reports">One for each of its jobs.</param>
    /// <param name="id">The chain's id in a cluster, which shows whose output it is; null for a local job.</param>
    public static byte[] ToJson(IReadOnlyList<JobReport> reports, string? id = null) => JsonSerializer.SerializeToUtf8Bytes(new Chain(id, reports), Format);

    /// <summary>Reads what <see cref="ToJson"/> wrote.</summary>
    /// <exception cref="JsonException">The bytes are no report.</exception>
    public static IReadOnlyList<JobReport> FromJson(ReadOnlySpan<byte> json) => JsonSerializer.Deserialize<Chain>(json, Format)?.Jobs ?? throw new JsonException("there is no report in it");

    /// <summary>The id of the chain that a report belongs to; null when there is none, or it is no report.</summary>
    public static string? IdOf(ReadOnlyMemory<byte> json)
    {
        try
        {
            using JsonDocument report = JsonDocument.Parse(json);
            return report.RootElement.ValueKind == JsonValueKind.Object && report.RootElement.TryGetProperty("id", out JsonElement id) && id.ValueKind == JsonValueKind.String
                ? id.GetString()
                : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    // The fields of a job in the file. The figures of unfinished work are not among them.
    private static readonly string[] Fields =
    [
        "job", "inputFiles", "inputBytes", "skippedInputs", "records", "badRecords", "badRecordPlaces", "pairs", "spilledBytes", "groups", "outputRecords", "outputBytes", "maps", "reduces",
        "mapSeconds", "seconds", "counters",
    ];

    private static readonly JsonSerializerOptions Format = new(JsonSerializerDefaults.Web)
    {
        WriteIndented = true, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull, TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { SelectFields } },
    };

    private static void SelectFields(JsonTypeInfo type)
    {
        if (type.Type != typeof(JobReport)) return;
        Dictionary<string, JsonPropertyInfo> all = [];
        foreach (JsonPropertyInfo property in type.Properties) all.Add(property.Name, property);
        type.Properties.Clear();
        foreach (string field in Fields)
        {
            all[field].IsRequired = field != "skippedInputs";
            type.Properties.Add(all[field]);
        }
    }

    private sealed record Chain(string? Id, IReadOnlyList<JobReport> Jobs);
}

/// <summary>Files or folders that were left out for the same reason.</summary>
/// <param name="Reason">The reason, as a phrase that can follow "skipped".</param>
/// <param name="Count">Their number.</param>
/// <param name="Example">The first of them.</param>
public sealed record SkippedInput(string Reason, long Count, string Example);
