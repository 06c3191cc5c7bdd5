using Token = Quorleans.Sql.SqlText.Token;

namespace Quorleans.Sql;

/// <summary>Handles a parameter with a time of day beside a date, as in <c>Day = $now</c>. C# has no such comparison.</summary>
/// <remarks>The engine takes a date for its midnight, so the two would never be equal.</remarks>
internal static class DayComparisons
{
    /// <summary>Whether the operands of a comparison have a date, and no column of another type.</summary>
    public static bool AreDays(PlanNode[] operands) =>
        operands.Any(IsDay) && operands.All(static one => IsDay(one) || !one.Has("type", "BOUND_REF"));

    /// <summary>Whether a comparison has text that may be a date. The plan does not show which column a text comes from.</summary>
    public static bool MayBeDays(PlanNode[] operands, Column[] columns) =>
        operands.Any(static one => !one.IsConstant && one.Type["id"].Text == "VARCHAR") && columns.Any(static one => one.Texts.HasDays);

    /// <summary>Lets a parameter stand for its date in a test for equality with a DATE, and warns of any other use.</summary>
    /// <returns>Whether the token has changed.</returns>
    public static bool Adapt(Token token, bool isEqualityOfDays, Action<string> warn)
    {
        if (token.Argument is not { IsConverted: true } time || !time.Values.Any(HasTimeOfDay)) return false;

        // An instant has two dates: that of its offset, and that of UTC.
        if (!isEqualityOfDays || time.Values.OfType<DateTimeOffset>().Any())
        {
            warn($"{token.Written} has a time of day, and the date beside it counts as midnight; "
                + $"to compare days, write {token.Written}::date");
            return false;
        }

        string days = time.Write(static value => Argument.LiteralOf(value is DateTime clock ? DateOnly.FromDateTime(clock) : value));
        if (token.Replacement == days) return false;
        token.Replacement = days;
        return true;
    }

    private static bool IsDay(PlanNode operand) => operand.Type.Has("id", "DATE");

    private static bool HasTimeOfDay(object? value) =>
        value is DateTime { TimeOfDay.Ticks: > 0 } or DateTimeOffset { UtcDateTime.TimeOfDay.Ticks: > 0 };
}
