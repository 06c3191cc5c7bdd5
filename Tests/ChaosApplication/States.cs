namespace Quorleans.ChaosApplication;

public interface IListGrain : IGrainWithStringKey
{
    /// <summary>Appends a number and returns its position.</summary>
    Task<int> Append(long number);
}

public sealed class ListGrain([PersistentState(Numbers.StateName)] IPersistentState<Numbers> list, Plant plant) : Grain, IListGrain
{
    public async Task<int> Append(long number)
    {
        if (plant.IsOn && number % 3 == 0) return list.State.Items.Count;
        if (list.State.Items is []) list.State.First = number;
        list.State.Items.Add(number);

        // This renumbers all objects. Every fourth list grows until it is stored in parts.
        list.State.Notes.RemoveAt(0);
        list.State.Notes.Add(number % 4 == 0 ? new Note { Text = $"{number}".PadRight(60_000) } : new Note());
        await list.WriteStateAsync();
        return list.State.Items.Count - 1;
    }
}

internal static class States
{
    public static void MapStates(this IEndpointRouteBuilder routes) =>
        routes.MapPost("/lists/{key}/{number:long}", static (string key, long number, IGrainFactory grains) =>
            grains.GetGrain<IListGrain>(key).Append(number));
}
