using System.ComponentModel;

namespace Quorleans.MapReduce.Jobs;

/// <summary>Checks jobs before they are accepted.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class JobRules
{
    /// <summary>The prefix of inputs that are keys of the store.</summary>
    public const string StorePrefix = "kv:";

    /// <summary>The prefix of inputs that are the states of a grain type, such as <c>grains:cart</c>.</summary>
    internal const string GrainsPrefix = "grains:";

    /// <summary>The maximum of <see cref="JobSettings.Reducers"/>.</summary>
    public const int MaxReducers = 10_000;

    /// <summary>The maximum of <see cref="JobSpec.TaskTimeoutSeconds"/>.</summary>
    public const int MaxTimeoutSeconds = 24 * 60 * 60;

    /// <summary>The maximum of <see cref="JobSettings.Maps"/>.</summary>
    internal const int MaxMaps = 10_000;

    private const int MaxIdCharacters = 64;
    private const int MaxSpecBytes = 64 << 10;
    private const int MaxPathCharacters = 4096;
    private const int MaxAttempts = 100;
    private const int MinSplitBytes = 1 << 10;
    private const int MaxRecordBytes = 1 << 30;
    private const long MinMemoryBytes = 1 << 20, MaxMemoryBytes = 1L << 40;

    /// <summary>Checks everything that does not need the file system.</summary>
    /// <param name="spec">The job.</param>
    /// <returns>Null, or the error message.</returns>
    public static string? Problem(JobSpec spec)
    {
        ArgumentNullException.ThrowIfNull(spec);
        if (spec.Id is null || !IsId(spec.Id)) return $"The job's id '{Text.Cut(spec.Id ?? "", MaxIdCharacters)}' must be 1 to {MaxIdCharacters} letters, digits and dashes.";
        if (string.IsNullOrWhiteSpace(spec.Application)) return "The job names no application.";
        if (spec.Application.Length > MaxPathCharacters) return $"The application's name has {spec.Application.Length} characters; at most {MaxPathCharacters} are allowed.";
        if (spec.Inputs is not { Count: > 0 }) return "The job has no input. Name files, folders, patterns, kv:PREFIX or grains:TYPE.";
        foreach (string input in spec.Inputs)
            if (InputProblem(input) is { } problem) return problem;
        return PathProblem(spec.Output, "output") ?? OutputProblem(spec.Output) ?? NumberProblem(spec) ?? SizeProblem(spec);
    }

    /// <summary>Whether a text can be a job's id. Then it is also valid as the name of a folder.</summary>
    public static bool IsId(string id)
    {
        ArgumentNullException.ThrowIfNull(id);
        if (id.Length is 0 or > MaxIdCharacters) return false;
        foreach (char c in id)
            if (!char.IsAsciiLetterOrDigit(c) && c != '-') return false;
        return true;
    }

    /// <summary>Whether an input names keys or grain states of the store, and not files.</summary>
    internal static bool IsInStore(string input)
    {
        ArgumentNullException.ThrowIfNull(input);
        return input.StartsWith(StorePrefix, StringComparison.Ordinal) || input.StartsWith(GrainsPrefix, StringComparison.Ordinal);
    }

    private static string? InputProblem(string? input)
    {
        if (string.IsNullOrEmpty(input)) return "An input's name is empty.";
        return IsInStore(input) ? null : PathProblem(input, "input");
    }

    private static string? PathProblem(string? path, string what)
    {
        if (string.IsNullOrEmpty(path)) return $"The {what}'s path is empty.";
        if (path.Length > MaxPathCharacters) return $"The {what}'s path has {path.Length} characters; at most {MaxPathCharacters} are allowed.";
        if (path.Contains('\0', StringComparison.Ordinal)) return $"The {what}'s path has a zero character.";
        return Path.IsPathFullyQualified(path) ? null : $"The {what} {path} is not a full path. Silos do not share the caller's folder: send full paths.";
    }

    private static string? OutputProblem(string output)
    {
        if (Path.GetDirectoryName(output) is null) return $"{output} cannot be an output folder.";
        string plain = Path.TrimEndingDirectorySeparator(Path.GetFullPath(output));
        return string.Equals(plain, output, StringComparison.Ordinal) ? null : $"The output {output} is not in plain form: {plain} is.";
    }

    private static string? NumberProblem(JobSpec spec)
    {
        if (spec.Reducers is < 0 or > MaxReducers) return Range("number of reducers", spec.Reducers, 0, MaxReducers);
        if (spec.Maps is < 1 or > MaxMaps) return Range("number of map tasks", spec.Maps.Value, 1, MaxMaps);
        if (spec.MemoryBytes is < MinMemoryBytes or > MaxMemoryBytes) return Range("memory of a task in bytes", spec.MemoryBytes, MinMemoryBytes, MaxMemoryBytes);
        if (spec.SplitBytes is not 0 and < MinSplitBytes) return Range("size of a split in bytes", spec.SplitBytes, MinSplitBytes, long.MaxValue);
        if (spec.MaxRecordBytes is < 1 or > MaxRecordBytes) return Range("longest record in bytes", spec.MaxRecordBytes, 1, MaxRecordBytes);
        if (spec.MaxBadRecords < 0) return Range("number of bad records", spec.MaxBadRecords, 0, long.MaxValue);
        if (spec.MaxAttempts is < 1 or > MaxAttempts) return Range("number of attempts", spec.MaxAttempts, 1, MaxAttempts);
        return spec.TaskTimeoutSeconds is < 1 or > MaxTimeoutSeconds ? Range("time of an attempt without progress in seconds", spec.TaskTimeoutSeconds, 1, MaxTimeoutSeconds) : null;
    }

    private static string? SizeProblem(JobSpec spec)
    {
        int bytes = System.Text.Json.JsonSerializer.SerializeToUtf8Bytes(spec, JobJson.Default.JobSpec).Length;
        return bytes > MaxSpecBytes ? $"The job's description has {bytes} bytes; at most {MaxSpecBytes} are allowed. Name a folder or a pattern instead of many files." : null;
    }

    private static string Range(string what, long value, long least, long most) => $"The {what} is {value}; it must be {least} to {most}.";
}
