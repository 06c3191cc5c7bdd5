using System.Text;
using Quorleans.MapReduce.Engine;

namespace Quorleans.MapReduce.Tests.Input;

/// <summary>Reads a file as the map tasks of a job do, without the cost of a job.</summary>
internal static class Records
{
    /// <summary>Selects something from each record.</summary>
    /// <exception cref="MapReduceException">The file or a record is malformed.</exception>
    public static List<T> Read<T>(string path, IRecordFormat format, int splitBytes, Func<RecordReader, byte[], T> select)
    {
        List<T> all = [];
        using RecordReader reader = new(InputReading.Of(format), 64 << 20, CancellationToken.None);
        foreach (FileRange range in InputPlanner.Plan([path], format, 1, splitBytes).SelectMany(static split => split.Ranges))
        {
            reader.Open(range);
            while (reader.TryRead(out ReadOnlySpan<byte> record))
            {
                if (reader.CheckRecord(out _) is { } problem) throw new MapReduceException(JobFailure.Format, problem);
                all.Add(select(reader, record.ToArray()));
            }
        }

        return all;
    }

    /// <summary>The text of a file.</summary>
    public static string Text(string path) =>
        string.Concat(Read(path, RecordFormats.WholeTexts, 0, static (_, record) => Encoding.UTF8.GetString(record)));

    /// <summary>The fields of a reader's last record, each as <c>name=value</c>.</summary>
    public static string[] Fields(RecordReader reader)
    {
        Row row = new();
        reader.Split(row);
        return [.. Enumerable.Range(0, row.Count).Select(i => $"{row.Names[i]}={row[i]}")];
    }
}
