namespace Quorleans.Linearizability;

/// <summary>
/// A client runs one operation at a time, and continues under a new number after an unknown outcome. If a history violates this, its recorder
/// lost the order of operations, and a verdict would be meaningless.
/// </summary>
internal static class ClientRules
{
    /// <exception cref="HistoryFormatException">Operations of a client overlap.</exception>
    public static void Check(List<Operation> history)
    {
        Operation[] sorted = [.. history];
        Array.Sort(sorted, static (a, b) =>
        {
            int order = a.Client.CompareTo(b.Client);
            if (order == 0) order = a.Call.CompareTo(b.Call);
            if (order == 0) order = a.Return.CompareTo(b.Return);
            return order == 0 ? a.Line.CompareTo(b.Line) : order;
        });
        for (int i = 1; i < sorted.Length; i++)
        {
            Operation before = sorted[i - 1], after = sorted[i];
            if (before.Client != after.Client) continue;
            if (after.Call < before.Return)
                throw new HistoryFormatException(after.Line, $"client {after.Client} calls at {after.Call}, before its operation of line {before.Line} returned at {before.Return}");
            if (before.Ok is null)
                throw new HistoryFormatException(after.Line, $"client {after.Client} continues after the unknown outcome of line {before.Line}; a caller that continues must use a new client number");
        }
    }
}
