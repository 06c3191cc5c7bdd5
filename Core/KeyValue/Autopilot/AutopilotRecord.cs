using System.Text;

namespace Quorleans.KeyValue.Autopilot;

/// <summary>The kinds of <see cref="Mark"/>. The names are stored.</summary>
internal enum MarkKind
{
    /// <summary>An operator has paused the autopilot.</summary>
    Paused,

    /// <summary>An operator has switched the autopilot on.</summary>
    Resumed,

    /// <summary>The placements from before the record exist as marks.</summary>
    Adopted,

    /// <summary>An operator has added or removed groups, or moved shards. The planner creates no groups.</summary>
    Shards,

    /// <summary>An operator has put the group's replica on the node. It does not move for balance.</summary>
    Keep,

    /// <summary>An operator has taken the group's replica from the node. The node gets none again.</summary>
    Avoid,

    /// <summary>An operator has made the node the group's leader. The leadership does not move for balance.</summary>
    Lead,

    /// <summary>The planner removes the node's damaged replica of the group, and owes it a new one.</summary>
    Rebuild,

    /// <summary>The node hosts nothing, and is dead or has left on purpose. Nobody waits for it, and it may return.</summary>
    Departed,

    /// <summary>The node's process waits to stop. The field of the group has the id of its request.</summary>
    StopRequested,

    /// <summary>The process with that request may stop. Its votes count for no majority until another process runs the node.</summary>
    StopGranted,
}

/// <summary>One fact of the <see cref="AutopilotRecord"/>.</summary>
/// <param name="Kind">Its meaning.</param>
/// <param name="Group">The group, or <see cref="All"/>.</param>
/// <param name="Node">The node, or <see cref="All"/>.</param>
internal readonly record struct Mark(MarkKind Kind, string Group = Mark.All, string Node = Mark.All)
{
    /// <summary>Stands for every group or node.</summary>
    public const string All = "*";

    /// <summary>Whether it records an operator's placement.</summary>
    public bool IsManual => Kind is MarkKind.Shards or MarkKind.Keep or MarkKind.Avoid or MarkKind.Lead;

    /// <summary>Whether it is a request to stop, or its grant.</summary>
    public bool IsAboutStop => Kind is MarkKind.StopRequested or MarkKind.StopGranted;

    /// <summary>Whether a newer mark makes this one obsolete.</summary>
    public bool IsReplacedBy(Mark newer) => newer.Kind switch
    {
        MarkKind.Paused or MarkKind.Resumed => Kind is MarkKind.Paused or MarkKind.Resumed,
        MarkKind.Keep or MarkKind.Avoid =>
            Kind is MarkKind.Keep or MarkKind.Avoid or MarkKind.Rebuild && (Group, Node) == (newer.Group, newer.Node),
        MarkKind.Lead => Kind == MarkKind.Lead && Group == newer.Group,
        MarkKind.StopRequested or MarkKind.StopGranted => IsAboutStop && Node == newer.Node,
        _ => this == newer,
    };
}

/// <summary>
/// The autopilot's replicated state: the switch, manual placements, stops and departed nodes. The rest is derived from the groups'
/// configurations, so a new planner continues any change. The encoding is UTF-8, with the line <c>KIND GROUP NODE</c> for each mark.
/// </summary>
/// <param name="Marks">The marks, oldest first.</param>
internal sealed record AutopilotRecord(IReadOnlyList<Mark> Marks)
{
    /// <summary>The largest encoding in bytes, which is the limit of an entry of the membership table.</summary>
    public const int MaxBytes = 16 << 10;

    /// <summary>The record of a new cluster.</summary>
    public static AutopilotRecord Empty { get; } = new([]);

    /// <summary>The departed nodes, oldest first.</summary>
    public IEnumerable<string> Departed => Marks.Where(static mark => mark.Kind == MarkKind.Departed).Select(static mark => mark.Node);

    /// <summary>Reads a record.</summary>
    /// <exception cref="InvalidDataException">A line is malformed.</exception>
    public static AutopilotRecord Decode(ReadOnlySpan<byte> bytes) =>
        new([.. Encoding.UTF8.GetString(bytes).Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(Parse)]);

    /// <summary>Writes the record.</summary>
    public byte[] Encode() => Encoding.UTF8.GetBytes(string.Concat(Marks.Select(static mark => $"{mark.Kind} {mark.Group} {mark.Node}\n")));

    /// <summary>Whether it has a mark.</summary>
    public bool Has(MarkKind kind, string group = Mark.All, string node = Mark.All) => Marks.Contains(new Mark(kind, group, node));

    /// <summary>Returns the record without some marks, and with others.</summary>
    public AutopilotRecord With(IEnumerable<Mark> added, IEnumerable<Mark>? dropped = null)
    {
        List<Mark> marks = [.. Marks.Except(dropped ?? [])];
        foreach (Mark mark in added.Where(mark => !marks.Contains(mark)))
        {
            marks.RemoveAll(older => older.IsReplacedBy(mark));
            marks.Add(mark);
        }

        AutopilotRecord record = new(marks);
        if (record.Encode().Length <= MaxBytes) return record;
        // Too many manual placements to list: no replica or leader moves for balance at all.
        return new([.. marks.Where(static mark => mark.Kind is not (MarkKind.Keep or MarkKind.Lead)), new Mark(MarkKind.Keep)]);
    }

    private static Mark Parse(string line) =>
        line.Split(' ') is [var name, var group, var node] && Enum.TryParse(name, out MarkKind kind) && Enum.IsDefined(kind)
            ? new Mark(kind, group, node)
            : throw new InvalidDataException($"The autopilot's record has the line '{line}', which this program does not understand.");
}
