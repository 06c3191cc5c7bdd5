using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Quorleans.Providers;
using Quorleans.Providers.DataProtection;

namespace Microsoft.AspNetCore.DataProtection;

/// <summary>Keeps the keys of ASP.NET Core's Data Protection in Quorleans.</summary>
public static class QuorleansDataProtectionExtensions
{
    /// <summary>
    /// Keeps the keys in the store, so that all processes of the application read each other's cookies and tokens. The store does not encrypt them: add, for example,
    /// <c>ProtectKeysWithCertificate</c>.
    /// </summary>
    /// <param name="name">The name of the set of keys. Applications that share a store and a name also share their keys, so give each application a name of its own.</param>
    /// <param name="clerkKey">The key of the <see cref="Quorleans.Clerk.IClerk"/> in the host's services; null for the one without a key.</param>
    public static IDataProtectionBuilder PersistKeysToQuorleans(this IDataProtectionBuilder builder, string name = "keys", object? clerkKey = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        builder.Services.AddSingleton<IConfigureOptions<KeyManagementOptions>>(services => new ConfigureOptions<KeyManagementOptions>(options =>
        {
            IHostApplicationLifetime? lifetime = services.GetService<IHostApplicationLifetime>();
            options.XmlRepository = new QuorleansXmlRepository(services.GetClerk(clerkKey), name, () => lifetime?.ApplicationStarted.IsCancellationRequested ?? true);
        }));
        return builder;
    }
}
