using System.Globalization;
using System.Text.RegularExpressions;

namespace Quorleans.Providers.Shapes;

/// <summary>The text in which an application keeps its classes under version control. See docs/internals/on-disk-shapes.md.</summary>
/// <remarks>The lines are ordered by their ids, so two branches that take one id change the same place, and get a merge conflict.</remarks>
internal static partial class ClassFile
{
    private const string Header = "# The classes that stored states and events depend on. A test compares each build with this file.\n";

    private const string FormatLine = "format 2";

    /// <summary>Whether a text has the current format. Version 0.8 wrote no such line.</summary>
    public static bool IsCurrent(string text) => LinesOf(text).Contains(FormatLine);

    public static string Format(IEnumerable<FileBlock> blocks) => $"{Header}{FormatLine}\n" + string.Concat(blocks
        .OrderBy(static block => block.ToString(), StringComparer.Ordinal)
        .Select(static block => $"\n{block}\n{string.Concat(Sorted(block).Select(static line => $"  {line}\n"))}"));

    /// <exception cref="FormatException">A line is wrong. The message has its number.</exception>
    public static List<FileBlock> Parse(string text)
    {
        List<FileBlock> blocks = [];
        foreach ((int index, string line) in LinesOf(text).Index())
        {
            if (line is "" or FormatLine or ['#', ..]) continue;
            if (line.StartsWith("<<<<<<<", StringComparison.Ordinal))
                throw Wrong("begins a merge conflict. Keep the lines of both branches. If two have one id, change the undeployed member's");
            if (line.Split(' ', 2) is [("class" or "enum" or "grain") and var kind, var name])
            {
                if (blocks.Exists(block => block.ToString() == line)) throw Wrong($"repeats '{line}'. Join the two blocks");
                blocks.Add(new(kind, name, []));
            }
            else if (blocks is [.., var block] && Line().Match(line) is { Success: true, Groups: var parts })
            {
                string[] former = [.. parts["was"].Captures.Select(static one => one.Value)];
                block.Lines.Add(new(parts["slot"].Value, parts["name"].Value, parts["value"].Value)
                {
                    Former = former, IsIgnored = parts["ignored"].Success,
                });
            }
            else throw Wrong("is not understood. Expected is a line such as 'class Shop.Cart', and below it 'id 0 Total: decimal'");

            FormatException Wrong(string problem) => new(FormattableString.Invariant($"Line {index + 1} {problem}."));
        }

        return blocks;
    }

    private static IEnumerable<string> LinesOf(string text) => text.ReplaceLineEndings("\n").Split('\n')
        .Select(static line => string.Join(' ', line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)));

    private static IEnumerable<FileLine> Sorted(FileBlock block) => block.Lines
        .OrderBy(static line => line.IsMember).ThenBy(static line => line.Slot.Split(' ')[0], StringComparer.Ordinal)
        .ThenBy(static line => line.Slot.Split(' ') is [_, var number] ? decimal.Parse(number, CultureInfo.InvariantCulture) : 0)
        .ThenBy(static line => line.Name, StringComparer.Ordinal);

    [GeneratedRegex(@"^(?<slot>(base\.)*(id|parameter|value|base) -?[0-9]{1,20}|member|hashed|alias|convert|state"
        + "|journal|transaction|field) (?<name>[^ ]+?)(: (?<value>[^;]+))?(; was (?<was>[^ ;]+))*(?<ignored>; not stored)?$")]
    private static partial Regex Line();
}

/// <summary>A class, an enum or a grain type in a <see cref="ClassFile"/>.</summary>
internal sealed record FileBlock(string Kind, string Name, List<FileLine> Lines)
{
    /// <summary>The build's type; null in a block that was parsed.</summary>
    public Type? Type { get; init; }

    public IEnumerable<string> Aliases => Lines.Where(static line => line.Slot == "alias").Select(static line => line.Name);

    public override string ToString() => $"{Kind} {Name}";
}

/// <summary>A fact about a <see cref="FileBlock"/>.</summary>
/// <param name="Slot">Its kind, with the number by which Orleans' serializer finds it, as in <c>id 3</c>.</param>
/// <param name="Name">The name of the member, the alias or the like.</param>
/// <param name="Value">Its type, or <see cref="Retired"/>; may be empty.</param>
internal sealed record FileLine(string Slot, string Name, string Value = "")
{
    public const string Retired = "retired", WithoutId = "member";

    /// <summary>The slot of a member whose id Orleans computes from its name.</summary>
    public const string Hashed = "hashed";

    public string[] Former { get; init; } = [];

    /// <summary>Whether states leave the member out. Events and calls still have it.</summary>
    public bool IsIgnored { get; init; }

    public string Kind => Slot.Split(' ')[0].Split('.')[^1];

    public bool IsMember => Kind is "id" or "parameter" or WithoutId or Hashed;

    public bool IsRetired => Value == Retired;

    public uint? Id => Kind == "id" && uint.TryParse(Slot.Split(' ')[1], CultureInfo.InvariantCulture, out uint id) ? id : null;

    public string[] Names => [Name, .. Former];

    public override string ToString() =>
        $"{Slot} {Name}{(Value == "" ? "" : ": ")}{Value}{string.Concat(Former.Select(static name => $"; was {name}"))}"
        + (IsIgnored ? "; not stored" : "");
}
