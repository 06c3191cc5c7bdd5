namespace Quorleans.Providers;

/// <summary>Gives a member of a state the value that is stored under another name.</summary>
/// <remarks>
/// Keep it, and add one for each further rename. Other builds learn of the rename from the store, so a rollback keeps the value.
/// A class in which another stored member has the name is neither read nor written.
/// </remarks>
/// <param name="name">The name in the stored JSON.</param>
[AttributeUsage(AttributeTargets.Property | AttributeTargets.Field | AttributeTargets.Parameter, AllowMultiple = true)]
public sealed class FormerNameAttribute(string name) : Attribute
{
    /// <summary>The name in the stored JSON.</summary>
    public string Name => name;
}
