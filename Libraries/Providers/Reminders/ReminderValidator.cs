using Microsoft.Extensions.Options;

namespace Quorleans.Providers.Reminders;

/// <summary>Checks the reminders' options before the silo starts.</summary>
internal sealed class ReminderValidator(IServiceProvider services, IOptions<QuorleansReminderOptions> options) : IConfigurationValidator
{
    /// <inheritdoc/>
    public void ValidateConfiguration()
    {
        services.RequireClerk(options.Value.ClerkKey, "The reminder service");
        if (options.Value.KeyPrefix is null)
            throw new OrleansConfigurationException($"The reminder service has {nameof(QuorleansReminderOptions.KeyPrefix)} = null. Use an empty text for no prefix.");
    }
}
