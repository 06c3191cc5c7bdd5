using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace Quorleans.Providers.Configuration;

/// <summary>Says that a section of the configuration is in effect.</summary>
/// <param name="Path">Its path, such as <c>Orleans:Reminders</c>.</param>
internal sealed record ReadSection(string Path);

/// <summary>Warns of settings for Quorleans in the host's configuration that have no effect.</summary>
/// <remarks>
/// A provider's section that Orleans has not read is not applied here. Its <c>KeyPrefix</c> or <c>ServiceKey</c> would hide the states that
/// the application has written without it.
/// </remarks>
internal sealed partial class UnreadSettings(IServiceProvider services, ILogger<UnreadSettings> logger) : IConfigurationValidator
{
    private const string Store = "Orleans:Quorleans";

    /// <summary>Adds the check to a host, once.</summary>
    public static void Add(IServiceCollection services) =>
        services.TryAddEnumerable(ServiceDescriptor.Transient<IConfigurationValidator, UnreadSettings>());

    /// <summary>Whether a provider's section has <c>"ProviderType": "Quorleans"</c>.</summary>
    public static bool SelectsQuorleans(IConfigurationSection section) =>
        string.Equals(section["ProviderType"], "Quorleans", StringComparison.OrdinalIgnoreCase);

    /// <inheritdoc/>
    public void ValidateConfiguration()
    {
        if (services.GetService<IConfiguration>() is not { } configuration) return;
        HashSet<string> read = services.GetServices<ReadSection>().Select(static known => known.Path)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        if (configuration.GetSection(Store).Exists() && !read.Contains(Store))
            LogUnread(Store, "the silo calls neither UseQuorleans() nor UseQuorleansClustering(). Call one of them, or remove the section");
        foreach (IConfigurationSection storage in configuration.GetSection("Orleans:GrainStorage").GetChildren())
            Check(storage, typeof(QuorleansGrainStorageOptions), ["ProviderType", "ServiceKey", "SerializerKey"], read);
        Check(configuration.GetSection("Orleans:Reminders"), typeof(QuorleansReminderOptions), ["ProviderType", "ServiceKey"], read);
        foreach (IConfigurationSection streams in configuration.GetSection("Orleans:Streaming").GetChildren())
            Check(streams, typeof(QuorleansStreamOptions), ["ProviderType", "ServiceKey"], read);
    }

    private void Check(IConfigurationSection section, Type options, string[] conventional, HashSet<string> read)
    {
        if (!SelectsQuorleans(section)) return;
        if (!read.Contains(section.Path))
        {
            LogUnread(section.Path, "Orleans reads no configuration in a host that calls services.AddOrleans before or instead of "
                + "builder.UseOrleans. Set the provider's options in code, or call UseOrleans first. Orleans:ServiceId then takes effect, "
                + "too: states and reminders are found only with the ServiceId and the KeyPrefix that they were written with");
            return;
        }

        string[] known = [.. conventional, .. options.GetProperties().Select(static option => option.Name)];
        foreach (IConfigurationSection setting in section.GetChildren())
        {
            if (!known.Contains(setting.Key, StringComparer.OrdinalIgnoreCase))
                LogUnread(setting.Path, $"the provider has no such option. It has {string.Join(", ", known)}");
        }
    }

    [LoggerMessage(75, LogLevel.Warning, "{Setting} in the configuration has no effect, because {Reason}.")]
    private partial void LogUnread(string setting, string reason);
}
