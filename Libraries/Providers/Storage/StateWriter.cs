using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Providers;

namespace Quorleans.Providers.Storage;

/// <summary>A named provider as the author of writes. It tells a conflict with another provider from one with another activation.</summary>
/// <remarks>
/// Providers with one key prefix are not refused at the start: they work as long as no grain uses one state name with two of them. A
/// write's id begins with <see cref="Tag"/>, so a record names the provider that wrote it.
/// </remarks>
/// <param name="name">The provider's name.</param>
/// <param name="services">The silo's services, which have an instance for each provider.</param>
/// <param name="options">The provider's options; null for those that are registered under its name.</param>
internal sealed class StateWriter(string name, IServiceProvider services, QuorleansGrainStorageOptions? options = null)
{
    /// <summary>A hash of the provider's name.</summary>
    public uint Tag { get; } = BinaryPrimitives.ReadUInt32LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(name)));

    private string Name => name;

    private QuorleansGrainStorageOptions Options =>
        options ?? services.GetRequiredService<IOptionsMonitor<QuorleansGrainStorageOptions>>().Get(name);

    /// <summary>Explains a conflict that another provider of this silo has caused.</summary>
    /// <param name="stored">The id of the record's write; the default if the record was deleted.</param>
    /// <returns>The cause and the remedy, as sentences; null if no other provider can be the cause.</returns>
    public string? Explain(WriteId stored)
    {
        // A deletion leaves no id. The subscriptions of streams have grains of their own.
        bool isDeleted = stored == default;
        StateWriter? other = services.GetServices<StateWriter>().FirstOrDefault(one => one.Name != name && (isDeleted
            ? one.Name != ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME && one.Options.DeleteStateOnClear
                && one.Options.KeyPrefix == Options.KeyPrefix
            : one.Tag == stored.Writer));
        if (other is null) return null;
        string cause = isDeleted
            ? $"Another activation or the provider '{other.Name}' deleted it"
            : $"The provider '{other.Name}' wrote it";
        return $"{cause}. The providers '{other.Name}' and '{name}' have the same KeyPrefix ('{Options.KeyPrefix}'), so their states of "
            + "one name and grain share a record. Give the states different names, or give one provider its own KeyPrefix.";
    }
}
