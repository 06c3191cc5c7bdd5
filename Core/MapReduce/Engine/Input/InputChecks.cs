namespace Quorleans.MapReduce.Engine;

/// <summary>Checks that the arguments of a job fit its input. No single task can tell, because it sees only a part.</summary>
internal static class InputChecks
{
    private const int MostNames = 20;
    private const int RecordsPerReport = 1024;

    /// <summary>Checks the arguments against the format and the names of the files.</summary>
    /// <exception cref="MapReduceException">They do not fit.</exception>
    public static void CheckFiles(JobDefinition definition, IReadOnlyList<string> files)
    {
        if (definition.InputProblem?.Invoke(definition.Input, files) is { } problem)
            throw new MapReduceException(JobFailure.Input, problem);
    }

    /// <summary>
    /// Checks that each named column is in at least one record, because a misspelt one would be empty everywhere. The search mostly ends at
    /// the first record. Files with a header are left to the mapper, which notices a wrong column at once.
    /// </summary>
    /// <exception cref="MapReduceException">No record has a column.</exception>
    public static void CheckColumns(
        JobDefinition definition, InputReading reading, IReadOnlyList<InputSplit> splits, int maxRecordBytes, Action<long>? progress,
        CancellationToken cancellation)
    {
        if (definition.Columns.Count == 0 || reading.Format is not IFieldFormat or CsvFormat { HeaderRecord: > 0 }) return;
        List<string> missing = [.. definition.Columns];
        using RecordReader reader = new(reading, maxRecordBytes, cancellation);
        Row row = new();
        string? first = null;
        foreach (FileRange range in splits.SelectMany(static split => split.Ranges))
        {
            reader.Open(range);
            while (reader.TryRead(out _))
            {
                if (reader.Records % RecordsPerReport == 0) progress?.Invoke(reader.BytesRead);
                if (!TryRemoveFound(reader, row, missing)) continue;
                if (missing.Count == 0) return;
                first ??= $"the first one,{reader.InLine(reader.Position)} of {range.Path}, has {FieldsOf(row)}";
            }
        }

        if (first is not null) throw new MapReduceException(JobFailure.Input, $"no record has the column \"{missing[0]}\"; {first}");
    }

    private static bool TryRemoveFound(RecordReader reader, Row row, List<string> missing)
    {
        try
        {
            reader.Split(row);

            // Fields without names can never have a named column, and the mapper says so.
            bool isNameless = row.Count > 0 && row.Names.Count == 0;
            missing.RemoveAll(column => row.IndexOfColumn(column) >= 0 || (isNameless && Row.NumberOfColumn(column) is null));
            return true;
        }
        catch (FormatException)
        {
            // The map task that owns the record will report it, or skip it.
            return false;
        }
    }

    private static string FieldsOf(Row row) => row.Names.Count > 0
        ? string.Join(", ", row.Names.Take(MostNames))
        : $"{row.Count} {(row.Count == 1 ? "field" : "fields")}; check --format and --separator";
}
