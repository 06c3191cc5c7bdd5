using System.Text.RegularExpressions;

namespace Quorleans.Sql;

/// <summary>Finds the comparisons, sorts, minima and maxima that would use the alphabet for values with another order.</summary>
/// <param name="text">The statement.</param>
/// <param name="columns">The columns that it may use.</param>
/// <param name="warn">Receives warnings.</param>
internal sealed partial class WrongOrder(SqlText text, Column[] columns, Action<string> warn)
{
    private const string MixedEnum = "an enum becomes text where CASE, COALESCE or UNION mixes it with other text; "
        + "order by enum_number(x), or cast the enum with ::varchar if you want the alphabet";

    private bool _hasWarned;

    /// <summary>The operands of a node whose order decides its result.</summary>
    public static PlanNode[] OrderedBy(PlanNode node) =>
        Comparison().IsMatch(node.Kind) ? node.Operands
        : OfFirstOperand().IsMatch(node.Kind) ? [.. node.Operands.Take(1)]
        : OfSecondOperand().IsMatch(node.Kind) ? [.. node.Operands.Skip(1).Take(1)]
        : [];

    /// <summary>Whether a node returns its operands, so that their common type becomes its own.</summary>
    public static bool PassesOn(PlanNode node) => node.Kind is "CASE_EXPR" or "OPERATOR_COALESCE" or "list_value";

    /// <summary>The expressions that give some columns of text their own types back.</summary>
    public static string AdviceFor(Column[] columns) => "use " + string.Join(", or ", columns.Where(static one => one.IsUnordered)
        .Select(static one => $"{one.Texts.Advice} for {(one.IsKey ? "a key of " : "")}{one.Name}").Distinct());

    /// <exception cref="RefusedQueryException">The plan orders such values.</exception>
    public void Check(PlanNode[] plan)
    {
        // These forms order every column, also those that do not matter to their user.
        bool ordersAll = text.Names("summarize") || string.Join(' ', text.Words).Contains("ORDER BY ALL", StringComparison.Ordinal);
        bool ordersText = false;
        foreach (PlanNode node in plan)
        {
            PlanNode[][] keys = [.. node["orders"].Items.Concat(node["arg_orders"].Items)
                .Select(static order => (PlanNode[])[order["expression"]])];
            foreach ((int index, PlanNode[] operands) in keys.Append(OrderedBy(node)).Index())
            {
                ordersText |= operands.Any(static operand => operand.Type["id"].Text == "VARCHAR");

                // A report's label, such as coalesce(Priority, 'Total'), is a string in C#, too. The alphabet may be the wanted order.
                if (index < keys.Length && IsMixedEnum(node, operands[0]))
                {
                    WarnOfMixedEnum();
                    continue;
                }

                if ((FindProblem(plan, operands) ?? FindMixedEnum(node, operands)) is not { } problem) continue;
                if (!ordersAll || (index == 0 && !text.Names("summarize"))) throw new RefusedQueryException(problem);
                warn(problem);
            }
        }

        foreach (PlanNode step in plan.Where(_ => !ordersAll))
        {
            // The references in a lambda are to its parameters.
            PlanNode[] operands = [.. step["expressions"].Items.Where(static one => !one.All().Any(static n => n["lambda_expr"].Exists))
                .SelectMany(static one => one.All()).SelectMany(OrderedBy)];
            if (FindMixedEnum(step, operands) is { } problem) throw new RefusedQueryException(problem);
        }

        // SUMMARIZE turns its results into text after it has ordered the values.
        if (text.Names("summarize")) return;

        // The origin of a value is not followed through joins and common table expressions, so this may be about two different texts.
        if (ordersText && plan.Any(node => (PassesOn(node) ? node.Operands : node["expressions"].Items).Any(IsEnumAsText)))
            WarnOfMixedEnum();
    }

    [GeneratedRegex("^(COMPARE_(LESS|GREATER|(NOT_)?BETWEEN).*|greatest|least)$")]
    private static partial Regex Comparison();

    [GeneratedRegex("^(min|max|median|quantile(_disc)?|(list|array)_(reverse_)?sort|((list|array)_)?grade_up)$")]
    private static partial Regex OfFirstOperand();

    [GeneratedRegex("^(arg_?(min|max).*|(min|max)_by)$")]
    private static partial Regex OfSecondOperand();

    [GeneratedRegex("^[0-9]{4}-[0-9]{2}(-[0-9]{2})?$")]
    private static partial Regex Day();

    private static int EnumsIn(PlanNode expression) => expression.Type.All().Count(static type => type["id"].Text == "ENUM");

    private void WarnOfMixedEnum()
    {
        if (!_hasWarned) warn(MixedEnum);
        _hasWarned = true;
    }

    private bool IsEnumAsText(PlanNode operand) => operand.IsCast && EnumsIn(operand.AsWritten(text)) > EnumsIn(operand);

    private string? FindMixedEnum(PlanNode step, PlanNode[] operands) => operands.Any(one => IsMixedEnum(step, one)) ? MixedEnum : null;

    // A reference is the number of a column in the result of the step below.
    private bool IsMixedEnum(PlanNode step, PlanNode value) => value.Type["id"].Text == "VARCHAR" && (IsEnumAsText(value)
        || (PassesOn(value) && value.Operands.Any(operand => IsMixedEnum(step, operand)))
        || (int.TryParse(value["index"].Text, out int column) && step["children"].Items.ToArray() is [var below] && Mixes(below, column)));

    private bool Mixes(PlanNode step, int column) => step.Kind switch
    {
        "LOGICAL_PROJECTION" => IsMixedEnum(step, step["expressions"].Items.ElementAtOrDefault(column)),
        "LOGICAL_AGGREGATE_AND_GROUP_BY" => IsMixedEnum(step, step["groups"].Items.ElementAtOrDefault(column)),
        "LOGICAL_UNION" or "LOGICAL_DISTINCT" or "LOGICAL_FILTER" or "LOGICAL_ORDER_BY" or "LOGICAL_LIMIT" =>
            step["children"].Items.Any(below => Mixes(below, column)),
        _ => false,
    };

    private static bool IsJson(PlanNode expression) => expression.Type["type_info"]["alias"].Text == "JSON";

    // Each JSON value of the plan must come straight from a constant key, so that the values of two keys never meet.
    private bool IsAllJsonOrdered(PlanNode[] plan) =>
        Array.FindAll(columns, static column => column.Forms == Form.Json) is [{ JsonOrder: { } order }]
        && !plan.Any(static node => node.Kind is "LOGICAL_UNION" or "LOGICAL_RECURSIVE_CTE" or "LOGICAL_EXPRESSION_GET")
        && plan.Where(IsJson).All(node => node.Kind is "BOUND_REF" or "min" or "max"
            || (node is { Kind: "map_extract_value", Operands: [_, var key] }
                && order.IsOrdered(key.AsWritten(text)["value"]["value"].Text)));

    private string? FindProblem(PlanNode[] plan, PlanNode[] operands)
    {
        if (operands.Concat(operands.Where(PassesOn).SelectMany(static choice => choice.Operands)).Any(IsEnumAsText))
        {
            return "an enum would be compared by the alphabet, because the other value is none of its names or stored values; use a name "
                + "with its exact spelling in single quotes, outside views and macros, or compare numbers, as in enum_number(x) >= 2";
        }

        PlanNode[] texts = [.. operands.Where(static one => one.Type.Has("id", "VARCHAR")).Select(one => one.AsWritten(text))];
        if (texts.Any(static one => one.Type.Has("alias", "JSON")) && !(operands is [var only] && IsJson(only) && IsAllJsonOrdered(plan))
            && Array.Find(columns, static column => column.Forms == Form.Json) is { } json)
        {
            return $"{json.Name} has values of several types, so it is JSON and would be ordered as text, with 9 after 11; "
                + "use x::double for numbers, or (x->>'$') for strings";
        }

        Column[] unordered = Array.FindAll(columns, static column => column.IsUnordered);
        if (unordered.Length == 0 || !texts.Any(static one => one.Type.Has("collation", TextOrder.Collation))) return null;

        // Texts of one pattern, such as times in UTC, are in order among themselves and against a day.
        bool isAmongThemselves = texts.Count(static one => !Day().IsMatch(one["value"]["value"].Text)) == 1;
        if (isAmongThemselves && unordered.All(static column => column.Texts.IsUniform)) return null;
        return $"the query orders text whose values have another order in C#; {AdviceFor(unordered)}";
    }
}
