namespace Quorleans.Providers;

/// <summary>Says that a member of a state reuses the <c>[Id]</c> of a removed one, and must not get its value.</summary>
[AttributeUsage(AttributeTargets.Property | AttributeTargets.Field | AttributeTargets.Parameter)]
public sealed class NewMemberAttribute : Attribute;
