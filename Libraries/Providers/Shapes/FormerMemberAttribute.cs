namespace Quorleans.Providers;

/// <summary>Declares a renamed or removed member of a class that the application cannot edit, such as the state of a library.</summary>
/// <remarks>
/// It has the effect of <see cref="FormerNameAttribute"/> or <see cref="RetiredMemberAttribute"/> in that class. Put it in the silo's
/// project, keep it, and add one for each further change. Other builds and clients learn of a rename from the store.
/// </remarks>
/// <param name="className">The full name of the class or of a base class, such as <c>Quotas.Quota</c> or <c>Quotas.Box`1</c>.</param>
/// <param name="name">The member's former name in the stored JSON.</param>
/// <param name="renamedTo">Its next name. Null retires the member, so that the next write of each state erases its value.</param>
[AttributeUsage(AttributeTargets.Assembly, AllowMultiple = true)]
public sealed class FormerMemberAttribute(string className, string name, string? renamedTo) : Attribute
{
    /// <summary>The full name of the class.</summary>
    public string ClassName => className;

    /// <summary>The member's former name in the stored JSON.</summary>
    public string Name => name;

    /// <summary>Its next name; null if it is retired.</summary>
    public string? RenamedTo => renamedTo;
}
