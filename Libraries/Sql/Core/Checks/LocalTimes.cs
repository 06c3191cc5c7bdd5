using System.Text.RegularExpressions;

namespace Quorleans.Sql;

/// <summary>Tells whether a parameter with a local <see cref="DateTime"/> stands for its instant or for its clock reading.</summary>
/// <remarks>The engine works in UTC. In Berlin, it would take the instant of <c>DateTime.Today</c> for the day before.</remarks>
internal static partial class LocalTimes
{
    /// <summary>A value in SQL, without its time zone.</summary>
    public static string AsClock(object? value) => Argument.LiteralOf(value is DateTime time ? new DateTime(time.Ticks) : value);

    /// <summary>Whether an expression has a time with a zone, or converts between a time and a number of seconds.</summary>
    public static bool UsesInstant(PlanNode node) => HasZone(node) || CountsSeconds(node);

    /// <summary>Whether an expression without columns takes the date or the time of day of an instant.</summary>
    public static bool ReadsClockOfConstant(PlanNode node)
    {
        bool readsClock = node.IsCast
            ? node.Type["id"].Text is "TIMESTAMP" or "DATE" or "TIME" && HasZone(node["child"])
            : Calendar().IsMatch(node.Kind) && node.Operands.Any(HasZone) && !KeepsInstant(node);
        return readsClock && !node.All().Any(static part => part.Kind == "BOUND_REF" || CountsSeconds(part));
    }

    private static bool HasZone(PlanNode node) => node.Type.Has("id", "TIMESTAMP WITH TIME ZONE");

    private static bool CountsSeconds(PlanNode node) => Seconds().IsMatch(node.IsConstant ? node["value"]["value"].Text : node.Kind);

    // A truncation to the hour or less does not depend on the date.
    private static bool KeepsInstant(PlanNode call) => HasZone(call) && !Days().IsMatch(call.Operands[0]["value"]["value"].Text);

    [GeneratedRegex("^(strftime|date_?(part|trunc)|(iso)?year.*|quarter|month.*|week.*|day.*|isodow|last_day|hour|minute)$")]
    private static partial Regex Calendar();

    [GeneratedRegex("(?i)^(d|w|mon|q|y|iso)")]
    private static partial Regex Days();

    [GeneratedRegex("(?i)^(epoch|make_timestamp)")]
    private static partial Regex Seconds();
}
