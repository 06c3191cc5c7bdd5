namespace Quorleans.Providers;

/// <summary>A grain's state as it is stored. It is a copy: changing it changes neither the store nor the grain.</summary>
/// <param name="GrainId">The grain. <c>IGrainFactory.GetGrain</c> turns the id into a reference.</param>
/// <param name="State">The state. A stored null stays null only for a nullable value type, an interface or an abstract class.</param>
/// <param name="ETag">The ETag that the grain gets when it reads the state. Each write changes it.</param>
[Alias("quorleans.StoredState`1")]
public sealed record StoredState<T>(GrainId GrainId, T State, string ETag);
