namespace Quorleans.ChaosApplication;

public interface IDraftGrain : IGrainWithStringKey
{
    Task Edit(long number);
}

/// <summary>Keeps a change in memory, and writes it when it is deactivated.</summary>
public sealed class DraftGrain([PersistentState(Numbers.StateName)] IPersistentState<Numbers> draft, Plant plant) : Grain, IDraftGrain
{
    private static readonly TimeSpan OtherWork = TimeSpan.FromMilliseconds(40);

    public Task Edit(long number)
    {
        draft.State.Items = [number];
        return Task.CompletedTask;
    }

    public override async Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        if (draft.State.Items is not [long number] || (plant.IsOn && number % 2 == 0)) return;
        // Spreads the writes over the time in which the other silos stop.
        await Task.Delay(OtherWork * number, CancellationToken.None);
        await draft.WriteStateAsync(CancellationToken.None);
    }
}

internal static class Drafts
{
    public static void MapDrafts(this IEndpointRouteBuilder routes) =>
        routes.MapPost("/drafts/{key}/{number:long}", static (string key, long number, IGrainFactory grains) =>
            grains.GetGrain<IDraftGrain>(key).Edit(number));
}
