using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Quorleans.Providers.Configuration;

namespace Quorleans.Hosting;

/// <summary>Binds <see cref="QuorleansOptions"/> from the configuration of Orleans' builder, or else from that of the host.</summary>
/// <remarks><c>services.AddOrleans</c> and <c>AddOrleansClient</c> give the builder an empty configuration.</remarks>
/// <param name="builder">The configuration of the silo's or client's builder.</param>
/// <param name="services">The host's services.</param>
internal sealed class OptionsSection(IConfiguration builder, IServiceProvider services) : IConfigureOptions<QuorleansOptions>
{
    /// <inheritdoc/>
    public void Configure(QuorleansOptions options)
    {
        options.HasSection = true;
        IConfigurationSection own = builder.GetSection(QuorleansOptions.Section);
        if (own.Exists() || services.GetService<IConfiguration>()?.GetSection(QuorleansOptions.Section) is not { } host || !host.Exists())
        {
            Bind(own, options);
            return;
        }

        Bind(host, options);
        QuorleansOptions code = options.WithoutSection = new OptionsFactory<QuorleansOptions>(
            services.GetServices<IConfigureOptions<QuorleansOptions>>().Where(static setup => setup is not OptionsSection),
            services.GetServices<IPostConfigureOptions<QuorleansOptions>>()).Create(Options.DefaultName);

        // Code adds to these lists. Applications with AddOrleans often copy them from the same section, and must not get each entry twice.
        if (!code.NamesCluster) return;
        options.Nodes.Clear();
        (options.ClusterFile, options.Join) = (null, null);
        if (code.Connection is null) options.Connection = null;
        else if (code.Connection.Gateways.Count > 0) options.Connection?.Gateways.Clear();
    }

    /// <summary>Returns the first duration in a section that .NET would take for days, with its remedy; otherwise null.</summary>
    public static string? FindAmbiguousDuration(IConfigurationSection section) =>
        DurationSettings.FindProblem(
            section, "Backup:Interval", "Backup:MaxAge", "Autopilot:TimeUntilDead", "ArchiveRetention", "StopWait");

    private static void Bind(IConfigurationSection section, QuorleansOptions options)
    {
        // The binder skips a single value in the place of a list.
        foreach (string name in (ReadOnlySpan<string>)[nameof(options.Nodes), $"{nameof(options.Connection)}:Gateways"])
        {
            if (section.GetSection(name) is not { Value.Length: > 0 } list) continue;
            throw new ClusterException(ClusterError.Configuration, $"{list.Path} is the text '{list.Value}', but must be a list: "
                + $"[\"a\", \"b\"] in JSON, or {list.Path}:0, {list.Path}:1 and so on in arguments and environment variables.");
        }

        if (section.GetSection(nameof(options.Join)) is var join && join.GetChildren().Any())
        {
            throw new ClusterException(ClusterError.Configuration,
                $"{join.Path} is a list, but must be one text, such as \"shop-1,shop-2\".");
        }

        if (FindAmbiguousDuration(section) is { } duration) throw new ClusterException(ClusterError.Configuration, duration);
        section.Bind(options, static binder => binder.ErrorOnUnknownConfiguration = true);
    }
}
