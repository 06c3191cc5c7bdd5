using Xunit.v3;

namespace Quorleans.Tests.Shared;

/// <summary>Puts a test, or all tests of a class, into the slow tier. It runs only if <c>QUORLEANS_THOROUGH</c> is set, as in CI.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class SlowAttribute : Attribute, ITraitAttribute
{
    /// <summary>The name of the trait that such tests have.</summary>
    public const string Trait = "Slow";

    /// <inheritdoc/>
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new(Trait, "true")];
}
