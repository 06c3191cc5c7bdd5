using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Newtonsoft.Json;
using Orleans.Serialization;
using Orleans.Storage;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers.Storage;

/// <summary>Gives a provider the application's serializer, or <see cref="StateJsonSerializer"/> if it has chosen none.</summary>
/// <param name="services">The silo's services.</param>
/// <param name="registrations">Their registrations. An object does not show whether Orleans or the application has registered it.</param>
internal sealed partial class SerializerChoice(IServiceProvider services, IServiceCollection registrations)
    : IPostConfigureOptions<QuorleansGrainStorageOptions>
{
    /// <inheritdoc/>
    public void PostConfigure(string? name, QuorleansGrainStorageOptions options) =>
        options.GrainStorageSerializer ??= (name is null ? null : services.GetKeyedService<IGrainStorageSerializer>(name)) ?? Choose(name);

    private IGrainStorageSerializer Choose(string? name)
    {
        IGrainStorageSerializer common = services.GetRequiredService<IGrainStorageSerializer>();
        if (!IsOnly<IGrainStorageSerializer, JsonGrainStorageSerializer>() || !IsOnly<OrleansJsonSerializer, OrleansJsonSerializer>())
            return common;
        JsonSerializerSettings settings =
            services.GetRequiredService<IOptions<OrleansJsonSerializerOptions>>().Value.JsonSerializerSettings;
        if (FindChange(settings) is not { } change)
            return services.GetRequiredService<StateJsonSerializer>().With(() => services.GetKeyedService<ShapeRecorder>(name));

        // One added converter is enough to get here, and its author may not know what the other settings lose.
        if (settings.DefaultValueHandling == DefaultValueHandling.Ignore)
            LogLossy(services.GetRequiredService<ILogger<SerializerChoice>>(), name, change);
        return common;
    }

    private string? FindChange(JsonSerializerSettings actual)
    {
        // Orleans' serializer applies the process's default settings, too.
        if (JsonConvert.DefaultSettings is not null) return "JsonConvert.DefaultSettings";
        JsonSerializerSettings defaults = OrleansJsonSerializerSettings.GetDefaultSerializerSettings(services);
        return typeof(JsonSerializerSettings).GetProperties()
            .Where(static setting => !setting.IsDefined(typeof(ObsoleteAttribute), inherit: false))
            .Where(setting => !IsDefault(setting.GetValue(actual), setting.GetValue(defaults)))
            .Select(static setting => $"JsonSerializerSettings.{setting.Name}").FirstOrDefault();
    }

    private bool IsOnly<TService, TImplementation>() =>
        registrations.Where(static service => service.ServiceType == typeof(TService) && !service.IsKeyedService).ToList() is [{ } only]
        && only.ImplementationType == typeof(TImplementation);

    // Each copy of the settings has its own binder and converters. Orleans' streams add a converter by themselves.
    private static bool IsDefault(object? actual, object? standard) => actual switch
    {
        IList<JsonConverter> converters => converters.All(static converter => ProductOf(converter.GetType()) == ProductOf(typeof(GrainId))),
        OrleansJsonSerializationBinder => actual.GetType() == standard?.GetType(),
        _ => Equals(actual, standard),
    };

    private static string? ProductOf(Type type) => type.Assembly.GetCustomAttribute<AssemblyProductAttribute>()?.Product;

    [LoggerMessage(77, LogLevel.Warning, "The grain storage provider '{Name}' uses Orleans' JSON serializer, because the application sets "
        + "{Setting}. That serializer can read a state back changed: it omits false, 0 and null, appends to initial collections, and skips "
        + "private members. Remove the setting to get the provider's own serializer, or set the option GrainStorageSerializer.")]
    private static partial void LogLossy(ILogger logger, string? name, string setting);
}
