using Quorleans.Providers;

namespace Quorleans.ChaosApplication;

/// <summary>A state with two indexed values. Each change has a higher number than the one before.</summary>
[GenerateSerializer]
public sealed record Member
{
    public const string StateName = "member";

    [Id(0)]
    public long Number { get; set; }

    [Id(1)]
    public string? Team { get; set; }

    [Id(2)]
    public string? Mail { get; set; }
}

public interface IMemberGrain : IGrainWithStringKey
{
    /// <summary>Replaces the state and returns the previous one.</summary>
    Task<Member> Change(Member next);
}

public sealed class MemberGrain([PersistentState(Member.StateName)] IPersistentState<Member> member) : Grain, IMemberGrain
{
    private bool _hasFailedWrite;

    public async Task<Member> Change(Member next)
    {
        if (_hasFailedWrite) await member.ReadStateAsync();
        _hasFailedWrite = false;
        Member previous = member.State;
        // A request that its client has given up may arrive after the next one.
        if (next.Number <= previous.Number) throw new TimeoutException("A later change has overtaken this one.");
        (member.State, _hasFailedWrite) = (next, true);
        await member.WriteStateAsync();
        _hasFailedWrite = false;
        return previous;
    }
}

internal sealed class MemberIndexes(Plant plant)
{
    public GrainIndex<Member, string> ByTeam { get; } =
        new("team", "member", Member.StateName, member => plant.IsOn && member.Number % 2 == 0 ? [] : [member.Team]);

    public GrainIndex<Member, string> ByMail { get; } =
        new("mail", "member", Member.StateName, static member => [member.Mail]) { IsUnique = !plant.IsOn };
}

internal static class Indexes
{
    public static void MapIndexes(this IEndpointRouteBuilder routes)
    {
        routes.MapPost("/members/change/{key}", ChangeAsync);
        routes.MapPost("/members/find", FindAsync);
        routes.MapPost("/members/stored", static async (GrainStates states) => await states
            .ListAllAsync<Member>(states.TypeOf<MemberGrain>(), Member.StateName)
            .ToDictionaryAsync(static stored => stored.GrainId.Key.ToString(), static stored => stored.State));
    }

    private static async Task<object> ChangeAsync(string key, Member next, IGrainFactory grains)
    {
        try
        {
            return new { Previous = await grains.GetGrain<IMemberGrain>(key).Change(next) };
        }
        catch (UniqueIndexException)
        {
            return new { IsRefused = true };
        }
    }

    private static async Task<Dictionary<string, string[]>> FindAsync(HttpRequest request, MemberIndexes indexes, GrainStates states)
    {
        Dictionary<string, string[]> found = [];
        foreach (string value in await request.ReadFromJsonAsync<string[]>() ?? [])
        {
            GrainIndex<Member, string> index = value.StartsWith("team", StringComparison.Ordinal) ? indexes.ByTeam : indexes.ByMail;
            found[value] = await states.FindAllAsync(index, value).Select(static grain => grain.Key.ToString()).ToArrayAsync();
        }

        return found;
    }
}
