namespace Quorleans.Providers;

/// <summary>Says that a member of a state is no renamed one, although another build has a member with its <c>[Id]</c>.</summary>
[AttributeUsage(AttributeTargets.Property | AttributeTargets.Field | AttributeTargets.Parameter)]
public sealed class NewMemberAttribute : Attribute;
