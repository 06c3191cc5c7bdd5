namespace Quorleans.Providers;

/// <summary>Lets a <c>JournaledGrain</c> keep its stored events when its class is renamed, or moved to another namespace.</summary>
/// <remarks>Orleans names a journal's state after the grain's class. A Quorleans provider uses this name instead.</remarks>
/// <param name="name">The class's former full name, such as <c>Bank.LedgerGrain</c>, or <c>Bank.LedgerGrain`1</c> if it is generic.</param>
[AttributeUsage(AttributeTargets.Class, Inherited = false)]
public sealed class JournalNameAttribute(string name) : Attribute
{
    /// <summary>The name of the stored state.</summary>
    public string Name => name;
}
