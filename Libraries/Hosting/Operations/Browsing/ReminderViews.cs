using System.Globalization;
using Quorleans.Providers.States;

namespace Quorleans.Hosting.Browsing;

/// <summary>The reminders of all grains, in the order of their keys in the store.</summary>
internal static class ReminderViews
{
    public static async Task<View> ListAsync(Visit visit)
    {
        GrainNames names = await visit.ReadNamesAsync(null);
        (List<Html?[]> rows, Address? next) = ([], null);
        await foreach ((ReadOnlyMemory<byte> key, StateScope scope, ReminderEntry reminder) in
            new ReminderCatalog(RangeReaders.Of(visit.Store)).ListFromAsync(visit.Bytes("from"), Visit.PageRows + 1, visit.Stop))
        {
            if (rows.Count == Visit.PageRows)
            {
                next = new Address("reminders").With("from", key.Span);
                break;
            }

            // The prefix of the reminders says nothing about that of a storage provider.
            Place place = new(new StateScope(scope.ServiceId, ""), reminder.GrainId.Type) { Names = names.In(scope) };
            rows.Add([place.LinkToOther(reminder.GrainId), Html.Of($"{Show.Name(scope.ServiceId)}"), .. CellsOf(reminder, visit)]);
        }

        Html table = Show.Table(["Grain", "Service", "Name", "Period", "Next"], rows, "No reminder is stored.");
        return new View("Reminders", $"<section>{table}{Show.Next(next)}</section>");
    }

    /// <summary>The name, the period and the next time.</summary>
    public static Html?[] CellsOf(ReminderEntry reminder, Visit visit) =>
    [
        Html.Of($"{Show.Name(reminder.ReminderName)}"), Show.Cell(reminder.Period.ToString("c", CultureInfo.InvariantCulture)),
        Show.Cell(ReminderCatalog.NextOf(reminder, visit.Now.UtcDateTime) is { } next ? Show.Time(next) : "never"),
    ];
}
