namespace Quorleans.Providers;

/// <summary>Gives a grain's constructor an <see cref="IAtomicState{TState}"/>, which is loaded before <c>OnActivateAsync</c>.</summary>
/// <param name="stateName">The state's name within the grain. Default: the parameter's name.</param>
/// <param name="storageName">The name of a Quorleans grain storage provider. Default: the default provider.</param>
[AttributeUsage(AttributeTargets.Parameter)]
public sealed class AtomicStateAttribute(string stateName = "", string? storageName = null)
    : Attribute, IFacetMetadata, IPersistentStateConfiguration
{
    /// <inheritdoc/>
    public string StateName => stateName;

    /// <inheritdoc/>
    public string? StorageName => storageName;
}
