namespace Quorleans.MapReduce;

/// <summary>Detects the separator of a CSV file.</summary>
internal static class CsvSeparators
{
    /// <summary>The separator of a file that has none of the usual ones.</summary>
    public const byte Default = (byte)',';

    /// <summary>The separators that are detected.</summary>
    public static ReadOnlySpan<byte> Usual => ",;\t|"u8;

    /// <summary>The separator of a header; null if it has several of the usual ones.</summary>
    public static byte? OfHeader(ReadOnlySpan<byte> header) => OfRows([header.ToArray()]);

    /// <summary>The separator that all rows have; of several, the one that they have equally often. Null if that leaves a choice.</summary>
    public static byte? OfRows(IReadOnlyList<byte[]> rows)
    {
        if (rows.Count == 0) return Default;
        int[][] counts = [.. rows.Select(Count)];
        int[] found = [.. Enumerable.Range(0, Usual.Length).Where(i => Array.TrueForAll(counts, row => row[i] > 0))];
        if (found.Length == 0) return Default;
        if (found.Length > 1) found = Array.FindAll(found, i => Array.TrueForAll(counts, row => row[i] == counts[0][i]));
        return found is [int only] ? Usual[only] : null;
    }

    // Counts each usual separator outside of quoted fields. A quote inside an unquoted field, as in 5" pipe, opens none.
    private static int[] Count(byte[] row)
    {
        int[] counts = new int[Usual.Length];
        bool isQuoted = false, mayOpen = true;
        foreach (byte b in row)
        {
            if (b == '"' && (isQuoted || mayOpen))
            {
                (isQuoted, mayOpen) = (!isQuoted, true);
            }
            else if (!isQuoted && b != ' ')
            {
                int separator = Usual.IndexOf(b);
                mayOpen = separator >= 0;
                if (mayOpen) counts[separator]++;
            }
        }

        return counts;
    }
}
