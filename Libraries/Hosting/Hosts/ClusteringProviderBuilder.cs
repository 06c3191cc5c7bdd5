using Microsoft.Extensions.Configuration;
using Orleans.Providers;
using Quorleans.Hosting;

[assembly: RegisterProvider("Quorleans", "Clustering", "Silo", typeof(ClusteringProviderBuilder))]
[assembly: RegisterProvider("Quorleans", "Clustering", "Client", typeof(ClusteringProviderBuilder))]

namespace Quorleans.Hosting;

/// <summary>Selects the clustering by <c>"ProviderType": "Quorleans"</c> in the section <c>Orleans:Clustering</c>. Its options are in <c>Orleans:Quorleans</c>.</summary>
internal sealed class ClusteringProviderBuilder : IProviderBuilder<ISiloBuilder>, IProviderBuilder<IClientBuilder>
{
    /// <inheritdoc/>
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) => builder.UseQuorleansClustering();

    /// <inheritdoc/>
    public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection) => builder.UseQuorleansClustering();
}
