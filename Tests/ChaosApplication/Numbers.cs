using Quorleans.Providers;

namespace Quorleans.ChaosApplication;

/// <summary>The state of most grains here. It is large enough for patches.</summary>
[GenerateSerializer]
public sealed class Numbers
{
    public const string StateName = "numbers";

    private static readonly int NoteCount = int.TryParse(Environment.GetEnvironmentVariable("QUORLEANS_CHAOS_NOTES"), out int n) ? n : 40;

    [Id(0)]
    public List<long> Items { get; set; } = [];

    [Id(1)]
    public List<Note> Notes { get; set; } = [.. Enumerable.Range(0, NoteCount).Select(static _ => new Note())];

    /// <summary>A member that only the first write of a list sets, so no later one could hide its loss.</summary>
    [Id(2)]
    public long? First { get; set; }
}

[GenerateSerializer]
public sealed class Note
{
    [Id(0)]
    public string Text { get; set; } = Guid.NewGuid().ToString();
}

internal static class NumberRoutes
{
    /// <summary>Returns the states of a grain type from the store, so that an activation's memory cannot hide a loss.</summary>
    public static void MapNumbers(this IEndpointRouteBuilder routes) =>
        routes.MapPost("/stored/{type}", static async (string type, GrainStates states) => await states
            .ListAllAsync<Numbers>(GrainType.Create(type), Numbers.StateName)
            .ToDictionaryAsync(static stored => stored.GrainId.Key.ToString(), stored => type != "list" || IsWhole(stored.State)
                ? stored.State.Items
                : throw new InvalidDataException($"{stored.GrainId} has lost a member.")));

    private static bool IsWhole(Numbers list) => list.First == list.Items[0] && list.Notes.Count == new Numbers().Notes.Count;
}
