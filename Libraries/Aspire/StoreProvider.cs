using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Orleans;

namespace Quorleans.Aspire.Hosting;

/// <summary>Selects the provider type <c>Quorleans</c>. It sets no <c>ServiceKey</c>, which would name a second store.</summary>
/// <param name="settings">Further settings of the provider's section.</param>
internal sealed class StoreProvider(params (string Name, string Value)[] settings) : IProviderConfiguration
{
    /// <inheritdoc/>
    public void ConfigureResource<T>(IResourceBuilder<T> resourceBuilder, string configSectionPath)
        where T : IResourceWithEnvironment
    {
        foreach ((string name, string value) in settings.Prepend(("ProviderType", "Quorleans")))
            resourceBuilder.WithEnvironment($"Orleans__{configSectionPath}__{name}", value);
    }
}
