using System.ComponentModel;
using System.Globalization;

namespace Quorleans.MapReduce.Engine;

/// <summary>Applies a job's settings for input files, which override those of the application.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class InputOverrides
{
    private const string FixedSize = "fixed:";

    /// <summary>Changes a chain of jobs accordingly. Only the first one reads the user's files.</summary>
    /// <exception cref="MapReduceException">There is no such format.</exception>
    public static IReadOnlyList<JobDefinition> Apply(JobSettings settings, IReadOnlyList<JobDefinition> jobs)
    {
        ArgumentNullException.ThrowIfNull(settings);
        ArgumentNullException.ThrowIfNull(jobs);
        if (jobs.Count == 0) return jobs;
        JobDefinition first = jobs[0] with
        {
            Input = FormatOf(settings) ?? jobs[0].Input,
            Encoding = settings.Encoding ?? jobs[0].Encoding,
            InvalidText = settings.KeepInvalid ? InvalidText.Keep : jobs[0].InvalidText,
        };
        return [first, .. jobs.Skip(1)];
    }

    /// <summary>The requested format; null if the user has named none.</summary>
    /// <exception cref="MapReduceException">There is no such format, or it has no separator.</exception>
    public static IRecordFormat? FormatOf(JobSettings settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        string? format = settings.Format;
        if (settings.Separator is not null && format is not "csv") throw new MapReduceException(JobFailure.Input, "a separator needs --format csv");
        if (settings.Header > 1 && format is not ("csv" or "tsv"))
            throw new MapReduceException(JobFailure.Input, "the line of a header needs --format csv or --format tsv");
        switch (format)
        {
            case null: return null;
            case "lines": return RecordFormats.Lines;
            case "csv": return RecordFormats.Csv(SeparatorOf(settings.Separator), settings.Header);
            case "tsv": return RecordFormats.Tsv(settings.Header);
            case "json": return RecordFormats.Json;
            case "jsonl": return RecordFormats.JsonLines;
            default:
                if (format.StartsWith(FixedSize, StringComparison.Ordinal) && int.TryParse(format[FixedSize.Length..], NumberStyles.None, CultureInfo.InvariantCulture, out int bytes) && bytes > 0)
                    return RecordFormats.FixedSize(bytes);
                throw new MapReduceException(JobFailure.Input, $"there is no format {format}; name one of lines, csv, tsv, json, jsonl, or fixed:N for records of N bytes");
        }
    }

    private static char? SeparatorOf(string? separator) => separator switch
    {
        null => null,
        "tab" or "\\t" or "\t" => '\t',
        [var one] when char.IsAscii(one) && one is not ('"' or '\r' or '\n' or '\0') => one,
        _ => throw new MapReduceException(JobFailure.Input, $"the separator must be one ASCII character or tab; '{separator}' is not"),
    };
}
