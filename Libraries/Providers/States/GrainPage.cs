using System.Text.Json.Serialization;

namespace Quorleans.Providers;

/// <summary>One page of a list of grains or states. A grain can return it, if Orleans can serialize its items.</summary>
/// <param name="Continuation">
/// The token for the next page, or null after the last one. It is valid on every silo and client, and does not expire.
/// </param>
[Alias("quorleans.GrainPage`1")]
public sealed record GrainPage<T>(IReadOnlyList<T> Items, string? Continuation)
{
    /// <summary>
    /// Whether <see cref="GrainStates.QueryAsync"/> has stopped before the page was full: at
    /// <see cref="GrainPageOptions{TState}.MaxRejected"/>, or after 16 MiB of states. The page then has a token, even without items.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsPartial { get; init; }
}
