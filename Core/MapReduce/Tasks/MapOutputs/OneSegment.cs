using System.Collections;
using Quorleans.MapReduce.Engine;

namespace Quorleans.MapReduce.Tasks;

/// <summary>The segments of a run with data for one partition only. Thousands of reduce tasks times thousands of runs would be too many segments to hold.</summary>
internal sealed class OneSegment(int partition, RunSegment segment) : IReadOnlyList<RunSegment>
{
    public int Count => partition + 1;

    public RunSegment this[int index] => index == partition ? segment : default;

    /// <summary>Returns the segment of that partition. All others are empty.</summary>
    public IEnumerator<RunSegment> GetEnumerator()
    {
        yield return segment;
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
