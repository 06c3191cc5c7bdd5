using System.Text.Json;

namespace Quorleans.Sql;

/// <summary>An operator, an expression or a type in the JSON of the engine's plan. A missing member is an empty node.</summary>
internal readonly struct PlanNode(JsonElement json)
{
    private static readonly string[] OperandNames = ["left", "right", "input", "lower", "upper", "else_expr"];

    public bool Exists => json.ValueKind is not (JsonValueKind.Undefined or JsonValueKind.Null);

    public string Text => json.ToString();

    public IEnumerable<PlanNode> Items =>
        json.ValueKind == JsonValueKind.Array ? json.EnumerateArray().Select(static item => new PlanNode(item)) : [];

    /// <summary>The name of a function, or else the kind of an expression or of a join's condition.</summary>
    public string Kind => this["name"].Exists ? this["name"].Text : this["comparison"].Exists ? this["comparison"].Text : this["type"].Text;

    public bool IsCast => this["expression_class"].Text == "BOUND_CAST";

    public bool IsConstant => this["expression_class"].Text == "BOUND_CONSTANT";

    /// <summary>The byte of the statement at which an expression stands, or null.</summary>
    public long? Position => long.TryParse(this["query_location"].Text, out long position) ? position : null;

    /// <summary>The type of an expression.</summary>
    public PlanNode Type => IsConstant ? this["value"]["type"] : this["return_type"];

    /// <summary>The values that an expression compares, chooses from, or passes to its function.</summary>
    public PlanNode[] Operands
    {
        get
        {
            PlanNode self = this;
            return
            [
                .. OperandNames.Select(name => self[name]).Concat(this["children"].Items)
                    .Concat(this["case_checks"].Items.Select(static check => check["then_expr"]))
                    .Where(static operand => operand["expression_class"].Exists),
            ];
        }
    }

    public PlanNode this[string name] =>
        json.ValueKind == JsonValueKind.Object && json.TryGetProperty(name, out JsonElement member) ? new(member) : default;

    /// <summary>Itself, and the objects in it at all levels.</summary>
    public IEnumerable<PlanNode> All()
    {
        for (Queue<JsonElement> open = new([json]); open.TryDequeue(out JsonElement node);)
        {
            if (node.ValueKind == JsonValueKind.Array)
                foreach (JsonElement item in node.EnumerateArray()) open.Enqueue(item);
            if (node.ValueKind != JsonValueKind.Object) continue;
            yield return new(node);
            foreach (JsonProperty member in node.EnumerateObject()) open.Enqueue(member.Value);
        }
    }

    /// <summary>Whether a type, or one of its nested types, has a member with some text.</summary>
    public bool Has(string member, string text) => All().Any(node => node[member].Text == text);

    /// <summary>Whether a cast is the statement's own. One that the engine has added stands at the position of its operand.</summary>
    public bool IsWrittenIn(SqlText text) =>
        text.At(Position)?.Written.ToUpperInvariant() is "::" or "CAST" or "TRY_CAST" && this["child"].Position != Position;

    /// <summary>An expression without the casts that the engine has added.</summary>
    public PlanNode AsWritten(SqlText text) => IsCast && !IsWrittenIn(text) ? this["child"].AsWritten(text) : this;
}
