namespace Quorleans.Providers;

/// <summary>One page of a list of grains or states.</summary>
/// <typeparam name="T">The items.</typeparam>
/// <param name="Items">The items of this page.</param>
/// <param name="Continuation">
/// The token for the next page, or null after the last one. It is valid on every silo and does not expire.
/// </param>
public sealed record GrainPage<T>(IReadOnlyList<T> Items, string? Continuation);
