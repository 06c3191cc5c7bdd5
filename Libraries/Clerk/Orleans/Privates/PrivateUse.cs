using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Quorleans.Clerk;

/// <summary>The members of <see cref="OrleansPrivates"/> that one feature needs.</summary>
/// <param name="consequence">The effect of a changed member, as a sentence.</param>
/// <param name="isGuarantee">Whether a changed member stops the start. Otherwise it causes a warning.</param>
/// <param name="members">The members.</param>
internal sealed partial class PrivateUse(string consequence, bool isGuarantee, params PrivateMember[] members)
{
    private const string Remedy = "Upgrade Quorleans, or use the version of Orleans that its package depends on.";

    public bool IsGuarantee => isGuarantee;

    public PrivateMember[] Members => members;

    /// <summary>Whether Orleans has all members.</summary>
    public bool IsPossible => Array.TrueForAll(members, static member => member.Found is not null);

    /// <summary>Lets a host check the members before it starts.</summary>
    public void AddTo(IServiceCollection services)
    {
        if (services.Any(service => service.ServiceType == typeof(PrivateUse) && Equals(service.ImplementationInstance))) return;
        services.AddSingleton(this).AddTransient<IConfigurationValidator>(provider => new Validator(this, provider));
    }

    /// <summary>Checks the members.</summary>
    /// <exception cref="OrleansConfigurationException">A guarantee depends on a member that is missing or has changed.</exception>
    public void Check(ILogger? logger)
    {
        string changed = string.Join(", ", Members.Where(static member => member.Found is null));
        if (changed.Length == 0) return;

        // The file version is 10.0.0.0 in all of 10.x. The informational one reads "10.4.2. Commit Hash: 876ffe03+876ffe03".
        string? version = typeof(IClusterClient).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()
            ?.InformationalVersion.Split(' ', '+')[0].TrimEnd('.');
        if (IsGuarantee)
        {
            throw new OrleansConfigurationException(
                $"Quorleans cannot run with Orleans {version}, which has changed {changed}. {consequence} {Remedy}");
        }

        if (logger is not null) LogChanged(logger, version, changed, consequence);
    }

    [LoggerMessage(9600, LogLevel.Warning, "Orleans {Version} has changed {Members}. {Consequence} " + Remedy)]
    private static partial void LogChanged(ILogger logger, string? version, string members, string consequence);

    private sealed class Validator(PrivateUse use, IServiceProvider services) : IConfigurationValidator
    {
        public void ValidateConfiguration() => use.Check(services.GetService<ILogger<PrivateUse>>());
    }
}
