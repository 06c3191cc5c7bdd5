using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Quorleans.Providers.Streams;

/// <summary>Checks the options of a stream provider before its silo or client starts.</summary>
internal sealed class StreamValidator(IServiceProvider services, string name) : IConfigurationValidator
{
    private const int MostQueues = 256;

    /// <inheritdoc/>
    public void ValidateConfiguration()
    {
        QuorleansStreamOptions options = services.GetRequiredService<IOptionsMonitor<QuorleansStreamOptions>>().Get(name);
        services.RequireClerk(options.ClerkKey, $"The stream provider '{name}'");
        Require(options.Queues is >= 1 and <= MostQueues, nameof(options.Queues), options.Queues, $"1 to {MostQueues}");
        Require(options.RetentionTime >= TimeSpan.Zero, nameof(options.RetentionTime), options.RetentionTime, "0 or more");
        Require(options.RetentionBytesPerQueue >= 0, nameof(options.RetentionBytesPerQueue), options.RetentionBytesPerQueue, "0 or more");
        Require(options.MaxDeliveryTime > TimeSpan.Zero, nameof(options.MaxDeliveryTime), options.MaxDeliveryTime, "more than 0");
    }

    private void Require(bool isValid, string option, object value, string allowed)
    {
        if (!isValid) throw new OrleansConfigurationException($"The stream provider '{name}' has {option} = {value}. Use {allowed}.");
    }
}
