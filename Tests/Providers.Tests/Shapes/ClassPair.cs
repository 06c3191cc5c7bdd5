using System.Text;

namespace Quorleans.Providers.Tests.Shapes;

/// <summary>Two random versions of a state's classes. The ids tell a member's fate, so a test needs no names.</summary>
internal sealed class ClassPair
{
    /// <summary>The first ids of members that only the old version has, and that only the new one has.</summary>
    public const int Removed = 100, Added = 200;

    private static readonly string[][] Widenings =
        [["byte", "short", "int", "long", "decimal"], ["ushort", "uint", "ulong"], ["short", "float", "double"]];

    private static readonly string[] Lists = ["List<@>", "@[]", "Queue<@>", "ImmutableList<@>", "IReadOnlyList<@>", "HashSet<@>"];
    private static readonly string[] Maps = ["Dictionary<string, @>", "SortedDictionary<string, @>", "IDictionary<string, @>"];
    private readonly StringBuilder _old = new(), _new = new();
    private readonly List<string> _classes = [];
    private readonly Random _random;

    public ClassPair(int seed)
    {
        (_random, Seed) = (new(seed), seed);
        Root = $"N{seed}.{Class(0, ChangesTypes)}";
    }

    public int Seed { get; }

    public string Root { get; }

    public bool ChangesTypes => Seed % 3 != 0;

    public bool Narrows => Seed % 3 == 2;

    public override string ToString() => Source(isNew: false) + Source(isNew: true);

    public string Source(bool isNew) => $"namespace N{Seed} {{\n{(isNew ? _new : _old)}class G{Seed} : Grain<{Root}>; }}\n";

    private T Any<T>(params T[] choices) => choices[_random.Next(choices.Length)];

    private string Class(int depth, bool changes)
    {
        (List<string> old, List<string> next) = ([], []);
        string kind = Any("class", "record", "record struct");
        bool isPositional = kind == "record" && Any(true, false);
        for (int id = 0, count = _random.Next(1, 6); id < count; id++)
        {
            string fate = id == 0 ? "kept" : Any("kept", "renamed", "removed", "added", "added");
            (string before, string after) = TypePair(depth, changes && fate == "kept");
            int number = id + fate switch { "removed" => Removed, "added" => Added, _ => 0 };
            if (fate != "added") old.Add(Member(number, before, $"M{id}"));
            if (fate != "removed")
                next.Insert(_random.Next(next.Count + 1), Member(number, after, fate == "renamed" ? $"R{id}" : $"M{id}"));
        }

        _classes.Add($"C{_classes.Count}");
        _old.AppendLine(Declare(old));
        _new.AppendLine(Declare(next));
        return _classes[^1];

        string Member(int id, string type, string name) => isPositional
            ? $"[property: Id({id})] {type} {name}"
            : $"[Id({id})] {Any("public", "public", "public", "private")} {type} {name} {{ get; set; }}";

        string Declare(List<string> members) => $"[GenerateSerializer] {kind} {_classes[^1]}"
            + (isPositional ? $"({string.Join(", ", members)});" : $" {{ {string.Join(' ', members)} }}");
    }

    private (string Old, string New) TypePair(int depth, bool changes)
    {
        switch (_random.Next(depth < 3 ? 8 : 3))
        {
            case 0:
                return Same(Any("string", "bool", "Guid", "DayOfWeek"));
            case 1 or 2:
                string[] chain = Any(Widenings);
                (int from, string nullable) = (_random.Next(chain.Length), Any("", "", "?"));
                return !changes ? Same(chain[from] + nullable)
                    : (chain[from] + nullable, Narrows ? Any(Any(Widenings)) + Any("", "?") : Any(chain[from..]) + Any(nullable, "?"));
            case 3 or 4 or 5:
                (string oldItem, string newItem) = TypePair(depth + 1, changes);

                // Records that differ only in a member of the other version are equal, and a set then refuses them.
                string[] kinds = Any(Maps, Narrows ? Lists : Lists[..^1]);
                string before = Any(kinds), after = changes ? Any(kinds) : before;
                return (before.Replace("@", oldItem, StringComparison.Ordinal), after.Replace("@", newItem, StringComparison.Ordinal));
            default:
                return Same(_classes.Count > 0 && Any(true, false) ? Any([.. _classes]) : Class(depth + 1, ChangesTypes));
        }

        static (string, string) Same(string type) => (type, type);
    }
}
