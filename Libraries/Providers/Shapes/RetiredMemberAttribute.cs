namespace Quorleans.Providers;

/// <summary>Says that a class has lost a member for good. The next write of each state erases the member's value.</summary>
/// <remarks>
/// Put it on the class that declared the member, and keep it there. A class that uses the name or the id again is neither read nor written.
/// A method with <see cref="ConvertStoredAttribute"/> still sees the value.
/// </remarks>
/// <param name="name">The member's name in the stored JSON.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, AllowMultiple = true, Inherited = false)]
public sealed class RetiredMemberAttribute(string name) : Attribute
{
    /// <summary>Retires a member that had an <c>[Id]</c>.</summary>
    public RetiredMemberAttribute(string name, uint id) : this(name) => Id = id;

    /// <summary>The member's name in the stored JSON.</summary>
    public string Name => name;

    /// <summary>Its <c>[Id]</c>, or null.</summary>
    public uint? Id { get; }
}
