using Microsoft.AspNetCore.Mvc;
using Quorleans.Clerk;
using Quorleans.Providers;

namespace Quorleans.ChaosApplication;

public interface ISeatGrain : IGrainWithStringKey
{
    Task Book(long number);
}

public sealed class SeatGrain([PersistentState(Numbers.StateName)] IPersistentState<Numbers> seat, Plant plant) : Grain, ISeatGrain
{
    public async Task Book(long number)
    {
        seat.State.Items.Add(number);
        seat.State.Notes.Clear();
        try
        {
            await seat.WriteStateAsync();
        }
        catch (Exception e)
        {
            // The next write must not store this number. After an unknown outcome, only the store knows the list.
            seat.State.Items.Remove(number);
            if (!Peaks.IsRefusal(e)) DeactivateOnIdle();
            throw;
        }

        if (plant.IsOn && number % 7 == 0) throw new QuorleansStorageException(ClerkError.Busy, OperationOutcome.DidNotHappen, "Planted.");
    }
}

internal static class Peaks
{
    /// <summary>Books a number on several seats. The response has true for each booking, false for a refusal, and otherwise null.</summary>
    public static void MapPeaks(this IEndpointRouteBuilder routes) =>
        routes.MapPost("/seats/{number:long}", static (long number, [FromBody] string[] seats, IGrainFactory grains) =>
            Task.WhenAll(seats.Select(seat => BookAsync(grains.GetGrain<ISeatGrain>(seat), number))));

    public static bool IsRefusal(Exception e) => e is QuorleansStorageException { Outcome: OperationOutcome.DidNotHappen };

    private static async Task<bool?> BookAsync(ISeatGrain seat, long number)
    {
        try
        {
            await seat.Book(number);
            return true;
        }
        catch (Exception e)
        {
            return IsRefusal(e) ? false : null;
        }
    }
}
