namespace Quorleans.Providers;

/// <summary>Says that the place of an object identifies it: the grain's state itself, a member, or a dictionary's entry.</summary>
/// <remarks>
/// Any object of the class that replaces it keeps the stored members that this build does not know. A position in a list is no such place;
/// use <see cref="ItemKeyAttribute"/> there, which also wins if a class has both.
/// </remarks>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct)]
public sealed class KeyedByPlaceAttribute : Attribute;
