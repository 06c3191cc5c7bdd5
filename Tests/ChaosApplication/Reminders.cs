using Quorleans.Providers;

namespace Quorleans.ChaosApplication;

public interface IAlarmGrain : IGrainWithStringKey
{
    Task Register();

    Task Unregister();
}

/// <summary>Has one reminder, and stores the time of its last tick by the machine's monotonic clock, which does not jump.</summary>
public sealed class AlarmGrain([PersistentState(Numbers.StateName)] IPersistentState<Numbers> ticks, Plant plant)
    : Grain, IAlarmGrain, IRemindable
{
    public const string Name = "alarm";

    public Task Register() => plant.IsOn && this.GetPrimaryKeyString().EndsWith('1')
        ? Task.CompletedTask
        : this.RegisterOrUpdateReminder(Name, dueTime: TimeSpan.FromSeconds(5), period: TimeSpan.FromMinutes(1));

    public async Task Unregister()
    {
        if (await this.GetReminder(Name) is { } reminder) await this.UnregisterReminder(reminder);
    }

    public Task ReceiveReminder(string reminderName, TickStatus status)
    {
        ticks.State.Items = [Environment.TickCount64];
        return ticks.WriteStateAsync();
    }
}

internal static class Reminders
{
    public static void MapReminders(this IEndpointRouteBuilder routes)
    {
        routes.MapPost("/alarms/register/{key}", static (string key, IGrainFactory grains) => grains.GetGrain<IAlarmGrain>(key).Register());
        routes.MapPost("/alarms/remove/{key}", static (string key, IGrainFactory grains) => grains.GetGrain<IAlarmGrain>(key).Unregister());
        routes.MapPost("/alarms/stored", static async (IReminderTable table, GrainStates states) =>
            await LastTicksAsync(await table.ReadRows(0, 0), states));
        routes.MapPost("/alarms/stored/{key}", static async (string key, IReminderTable table, GrainStates states) =>
            await LastTicksAsync(await table.ReadRows(GrainId.Create("alarm", key)), states));
    }

    // The time is 0 for a reminder that has not fired. One that a clock far ahead has registered is not due, and counts as fired.
    private static async Task<Dictionary<string, long>> LastTicksAsync(ReminderTableData rows, GrainStates states)
    {
        Dictionary<string, long> ticks = [];
        foreach (ReminderEntry row in rows.Reminders)
        {
            ticks[row.GrainId.Key.ToString()] = row.StartAt > TimeProvider.System.GetUtcNow().UtcDateTime.AddMinutes(1)
                ? long.MaxValue
                : (await states.ReadAsync<Numbers>(row.GrainId, Numbers.StateName))?.State.Items[0] ?? 0;
        }

        return ticks;
    }
}
