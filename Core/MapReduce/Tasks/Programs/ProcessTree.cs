using System.Diagnostics;
using System.Globalization;

namespace Quorleans.MapReduce.Tasks;

/// <summary>A process and its descendants.</summary>
internal static class ProcessTree
{
    /// <summary>The memory that they use together; null if unknown.</summary>
    public static long? ResidentBytes(Process root)
    {
        if (!OperatingSystem.IsLinux()) return null;
        try
        {
            long sum = 0;
            Queue<string> left = new([root.Id.ToString(CultureInfo.InvariantCulture)]);
            while (left.TryDequeue(out string? id))
            {
                // proc(5): the second number is the count of pages.
                string[] pages = File.ReadAllText($"/proc/{id}/statm").Split(' ');
                sum += long.Parse(pages[1], CultureInfo.InvariantCulture) * Environment.SystemPageSize;
                foreach (string thread in Directory.EnumerateDirectories($"/proc/{id}/task"))
                    foreach (string child in File.ReadAllText(Path.Combine(thread, "children")).Split(' ', StringSplitOptions.RemoveEmptyEntries)) left.Enqueue(child);
            }

            return sum;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidOperationException)
        {
            // One of them has just ended. The next search finds the others.
            return null;
        }
    }
}
