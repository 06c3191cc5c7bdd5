namespace Quorleans.Providers;

/// <summary>Marks the member that identifies an object within its list, or in its place. Several marked members form one key.</summary>
/// <remarks>
/// When a grain replaces the object by one with the same key, as <c>with</c> does, the new one keeps the stored members that this build
/// does not know. A key that is null, or that two items of the list have, identifies nothing.
/// </remarks>
[AttributeUsage(AttributeTargets.Property | AttributeTargets.Field | AttributeTargets.Parameter)]
public sealed class ItemKeyAttribute : Attribute;
