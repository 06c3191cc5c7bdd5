namespace Quorleans.Providers;

/// <summary>One page of a list of grains or states.</summary>
/// <param name="Continuation">
/// The token for the next page, or null after the last one. It is valid on every silo and does not expire.
/// </param>
public sealed record GrainPage<T>(IReadOnlyList<T> Items, string? Continuation);
