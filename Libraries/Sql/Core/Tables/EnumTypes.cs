using Quorleans.Providers.Shapes;
using static System.FormattableString;

namespace Quorleans.Sql;

/// <summary>The enums of a database, and the SQL functions for values that have become text.</summary>
internal sealed class EnumTypes
{
    private const string Functions = """
        create macro enum_number(x) as _enum_number(typeof(x), concat(x));
        create macro has_flag(x, flags) as (~enum_number(x) & list_bit_or(
            list_transform(string_split(flags::varchar, ','), lambda _flag: _enum_number(typeof(x), trim(_flag))))) = 0;
        create macro version_number(x) as list_sum(
            list_transform(string_split(x, '.'), lambda _part, _at: (_part::hugeint + 1) << (31 * (4 - _at))));
        create macro timespan(x) as regexp_replace(x::varchar collate "binary", '^(-?)([0-9]+)\.', '\1\2 days \1')::interval
        """;

    private readonly Dictionary<ClassShape, EnumType> _types = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<string> _names = [];

    public bool IsEmpty => _types.Count == 0;

    public EnumType Of(Declared type) => _types.GetValueOrDefault(type.Class!)
        ?? (_types[type.Class!] = new EnumType(type, Engine.Name(_names.TakeName($"enum {type.Class!.Name.Split('.', '+')[^1]}"))));

    /// <summary>The type with some labels, or null.</summary>
    public EnumType? Find(IEnumerable<string> labels) => _types.Values.FirstOrDefault(type => type.Labels.SequenceEqual(labels));

    /// <summary>Fixes the labels, and returns the statements that create the types and the functions.</summary>
    public string Complete()
    {
        (List<string> statements, List<string> cases) = ([], []);
        foreach (EnumType type in _types.Values.Where(static type => !type.IsFull))
        {
            // The engine knows a type only by its labels. An unused one separates two enums with equal names and other numbers.
            string[] labels = [.. type.Numbers.Select(type.LabelOf)];
            bool isAmbiguous = Find(labels) is { } twin && !twin.Members.ToHashSet().SetEquals(type.Members);
            type.Labels = isAmbiguous ? [.. labels, $"({type.Name.Trim('"')})"] : labels;
            statements.Add($"create type {type.Name} as enum ({string.Join(", ", type.Labels.Select(Engine.Text))})");
            IEnumerable<string> entries = labels.Zip(type.Numbers, KeyValuePair.Create).Union(type.Members)
                .Select(static entry => Invariant($"\"{entry.Key}\"={entry.Value}"));
            string map = Engine.Text($"{{{string.Join(',', entries)}}}");
            cases.Add($"when typeof(null::{type.Name}) then ({map}::map(varchar, hugeint))[_name]");
        }

        // Enums in tuples and computed properties are numbers already. An empty name is concat's result for NULL.
        statements.Add($"""
            create macro _enum_number(_type, _name) as case when _name <> '' then coalesce(
                case _type {string.Join(' ', cases)} when '' then null end, try_cast(_name as hugeint),
                error('''' || _name || ''' is no member of ' || left(_type, 500))) end
            """);
        return string.Join(";\n", statements.Append(Functions));
    }
}
