using Quorleans.Providers;

namespace Quorleans.ChaosApplication;

/// <summary>The state of most grains here.</summary>
[GenerateSerializer]
public sealed class Numbers
{
    public const string StateName = "numbers";

    [Id(0)]
    public List<long> Items { get; set; } = [];
}

internal static class NumberRoutes
{
    /// <summary>Returns the states of a grain type from the store, so that an activation's memory cannot hide a loss.</summary>
    public static void MapNumbers(this IEndpointRouteBuilder routes) =>
        routes.MapPost("/stored/{type}", static async (string type, GrainStates states) => await states
            .ListAllAsync<Numbers>(GrainType.Create(type), Numbers.StateName)
            .ToDictionaryAsync(static stored => stored.GrainId.Key.ToString(), static stored => stored.State.Items));
}
