namespace Quorleans.MapReduce.Engine;

/// <summary>Packs parts of files into splits. The parts keep their order, on which the output of a job without reducers depends.</summary>
internal static class SplitPacking
{
    /// <summary>Fills each split up to a size.</summary>
    public static List<InputSplit> BySize(List<FileRange> parts, long splitBytes)
    {
        List<InputSplit> splits = [];
        for (int next = 0; next < parts.Count;)
        {
            int first = next;
            long bytes = parts[next++].Bytes;
            while (next < parts.Count && bytes + parts[next].Bytes <= splitBytes) bytes += parts[next++].Bytes;
            splits.Add(new InputSplit(parts[first..next]));
        }

        return splits;
    }

    /// <summary>Makes a number of splits of about the same weight, or one for each part if there are fewer parts.</summary>
    public static List<InputSplit> ByCount(List<FileRange> parts, int count, Func<FileRange, long> weightOf)
    {
        List<InputSplit> splits = [];
        long rest = parts.Sum(weightOf);
        int next = 0;
        for (int left = Math.Min(count, parts.Count); left > 0; left--)
        {
            int first = next;
            double share = (double)rest / left;
            long weight = weightOf(parts[next++]);

            // Each later split needs a part. A part belongs to this split if its middle lies within the share.
            int end = parts.Count - (left - 1);
            while (next < end && weight + (weightOf(parts[next]) / 2.0) <= share) weight += weightOf(parts[next++]);
            splits.Add(new InputSplit(Join(parts[first..next])));
            rest -= weight;
        }

        return splits;
    }

    /// <summary>Joins the neighbouring parts of each file.</summary>
    public static List<FileRange> Join(IEnumerable<FileRange> parts)
    {
        List<FileRange> ranges = [];
        foreach (FileRange part in parts)
        {
            if (ranges is [.., { } last] && last.Path == part.Path && last.End == part.Start) ranges[^1] = last with { End = part.End };
            else ranges.Add(part);
        }

        return ranges;
    }
}
