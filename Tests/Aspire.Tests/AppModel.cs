using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;

namespace Quorleans.Aspire.Tests;

/// <summary>Reads the settings that an AppHost gives its resources.</summary>
internal static class AppModel
{
    /// <summary>The environment of a resource that consists of texts and parameters, with colons in the names.</summary>
    public static async Task<Dictionary<string, string?>> ReadSettingsAsync(IResource resource, DistributedApplicationExecutionContext mode)
    {
        CancellationToken stop = TestContext.Current.CancellationToken;
        EnvironmentCallbackContext context = new(mode, resource, cancellationToken: stop);
        foreach (EnvironmentCallbackAnnotation one in resource.Annotations.OfType<EnvironmentCallbackAnnotation>().ToArray())
            await one.Callback(context);
        Dictionary<string, string?> settings = [];
        foreach ((string name, object value) in context.EnvironmentVariables.Where(static one => one.Key is ['O', 'r', ..]))
        {
            settings[name.Replace("__", ":", StringComparison.Ordinal)] =
                value is ParameterResource parameter ? await parameter.GetValueAsync(stop) : value as string;
        }

        return settings;
    }
}
