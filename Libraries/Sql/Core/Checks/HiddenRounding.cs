using System.Globalization;
using System.Text.RegularExpressions;

namespace Quorleans.Sql;

/// <summary>Finds the rounding that the engine adds to a query.</summary>
internal static partial class HiddenRounding
{
    private const int MaxDigits = 38;

    /// <param name="plan">The nodes of the plan.</param>
    /// <param name="text">The statement.</param>
    /// <param name="columns">The columns that it may use.</param>
    /// <exception cref="RefusedQueryException">The plan has such a rounding.</exception>
    public static void Check(PlanNode[] plan, SqlText text, Column[] columns)
    {
        // The positions in a plan do not reach into macros and views, so a type that the query names counts as wanted everywhere.
        string[] written = [.. WidestType().Matches(string.Join(' ', text.Words))
            .Select(static type => type.Groups[1].Success ? type.Groups[1].Value : "0")];
        foreach (PlanNode cast in plan.Where(static node => node.IsCast))
        {
            // If the common type of two decimals needs more than 38 digits, the engine shortens the fraction. Every sum has 38 digits.
            (int Width, int Scale)[] before = DecimalsOf(cast["child"]), after = DecimalsOf(cast);
            foreach (((_, int longer), (int width, int scale)) in before.Length == after.Length ? before.Zip(after) : [])
            {
                if (width != MaxDigits || scale >= longer || written.Contains($"{scale}")) continue;
                throw new RefusedQueryException($"the engine would round from {longer} to {scale} digits after the point, to combine two "
                    + $"decimals; cast the shorter one, as in sum(x)::decimal(38, {longer})");
            }

            // Text and JSON get the type of the number beside them.
            if (cast["child"].Type["id"].Text != "VARCHAR") continue;
            (PlanNode source, string target, int digits) = (cast.AsWritten(text), cast.Type["id"].Text, after is [var to] ? to.Scale : 0);
            bool isExact = ExactType().IsMatch(target), isUnordered = source.Type.Has("collation", TextOrder.Collation);
            bool isShifted = target == "TIMESTAMP WITH TIME ZONE" && text.Tokens.Any(static one => one.Argument is { IsLocalTime: true });
            if ((isExact || isShifted || target == "INTERVAL") && isUnordered && columns.Any(static column => column.IsUnordered))
                throw new RefusedQueryException($"the engine may convert text wrongly here; {WrongOrder.AdviceFor(columns)}");
            if (!isExact) continue;
            if (Fraction().Match(source["value"]["value"].Text) is { Success: true } number && number.Groups[1].Length > digits)
                throw new RefusedQueryException($"the engine would round the text '{number}' to the type beside it; give it as a number");
            bool isJson = source.Type.Has("alias", "JSON") || source.Kind is "->>" or "json_extract_string";
            if (isJson && Array.Find(columns, static column => column.HasJsonFractions) is { } json)
            {
                throw new RefusedQueryException(
                    $"the engine would round the JSON of {json.Name} to the type of the number beside it; cast it, as in x::double");
            }
        }

        // The default of LAG and LEAD gets the type of the column, and each step of a recursion that of the first.
        IEnumerable<PlanNode> forced = plan.SelectMany(static node =>
            node["type"].Text == "LOGICAL_RECURSIVE_CTE" ? node["children"].Items.Last()["expressions"].Items : [node["default_expr"]]);
        foreach (PlanNode cast in forced.Where(static node => node.IsCast && ExactType().IsMatch(node.Type["id"].Text)))
        {
            if (DecimalsOf(cast["child"]).FirstOrDefault().Scale <= DecimalsOf(cast).FirstOrDefault().Scale) continue;
            if (cast.IsWrittenIn(text) || cast["child"]["value"]["value"].Text == "0") continue;
            throw new RefusedQueryException("the engine would round a step of a recursion, or the default of LAG or LEAD, to the type of "
                + "the first value; cast that one, as in x::double, or round on purpose with round(x, 2)");
        }
    }

    [GeneratedRegex(@"(?i)\b(?:decimal|dec|numeric)\s*\(\s*38\s*(?:,\s*([0-9]+)\s*)?\)")]
    private static partial Regex WidestType();

    [GeneratedRegex("^(U?(TINY|SMALL|BIG|HUGE)INT|U?INTEGER|DECIMAL)$")]
    private static partial Regex ExactType();

    [GeneratedRegex(@"^\s*[-+]?[0-9]*\.([0-9]*[1-9])0*\s*$")]
    private static partial Regex Fraction();

    private static (int Width, int Scale)[] DecimalsOf(PlanNode expression)
    {
        return [.. from info in expression.Type.All() where info.Kind == "DECIMAL_TYPE_INFO" select (Of(info["width"]), Of(info["scale"]))];

        static int Of(PlanNode number) => number.Exists ? int.Parse(number.Text, CultureInfo.InvariantCulture) : 0;
    }
}
