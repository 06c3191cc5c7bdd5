using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Quorleans.Clerk;

/// <summary>Combines the <see cref="ClerkOptions"/> of a connection with those that its host has configured.</summary>
internal static class ConnectionClerkOptions
{
    private static readonly string[] OfCluster =
    [
        nameof(ClerkOptions.Group), nameof(ClerkOptions.Controller), nameof(ClerkOptions.Nodes), nameof(ClerkOptions.Limits),
        nameof(ClerkOptions.Shards),
    ];

    /// <summary>Returns the connection's options, with the host's value for each one that the connection leaves at its default.</summary>
    /// <param name="connection">The connection's own options.</param>
    /// <param name="host">The host's services.</param>
    /// <param name="isOnlyStore">Whether the host's options describe this cluster. Otherwise only timeouts and batching apply.</param>
    public static ClerkOptions Combine(ClerkOptions connection, IServiceProvider host, bool isOnlyStore)
    {
        // IOptions would also run the steps that complete the options from this very connection.
        ClerkOptions defaults = new(), configured = defaults.Copy(), combined = connection.Copy();
        foreach (IConfigureOptions<ClerkOptions> step in host.GetServices<IConfigureOptions<ClerkOptions>>()) step.Configure(configured);
        foreach (PropertyInfo option in typeof(ClerkOptions).GetProperties())
        {
            bool isDefault = option.Name == nameof(ClerkOptions.Nodes)
                ? connection.Nodes?.SequenceEqual(defaults.Nodes) == true
                : Equals(option.GetValue(connection), option.GetValue(defaults));
            if (isDefault && option.CanWrite && (isOnlyStore || !OfCluster.Contains(option.Name)))
                option.SetValue(combined, option.GetValue(configured));
        }

        return combined;
    }
}
