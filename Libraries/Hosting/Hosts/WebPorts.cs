using System.Collections;
using System.Net;
using System.Net.Sockets;
using System.Reflection;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Quorleans.Hosting;

/// <summary>
/// Checks the ports of an application's web server before its process registers a new node. Kestrel binds them after the silo has started.
/// So an application that is started twice by mistake would fail only then, and leave a node that no process runs.
/// </summary>
internal static class WebPorts
{
    /// <summary>Does nothing in a host without Kestrel.</summary>
    /// <exception cref="ClusterException">Another process listens on a port.</exception>
    public static void RequireFree(IServiceProvider services)
    {
        if (services.GetService<IServer>() is not { } server || server.GetType().Assembly != typeof(KestrelServerOptions).Assembly) return;
        foreach (IPEndPoint port in FindPorts(services, server))
        {
            try
            {
                // The application's own function may let processes share a port.
                services.GetRequiredService<IOptions<SocketTransportOptions>>().Value.CreateBoundListenSocket(port).Dispose();
            }
            catch (SocketException cause)
            {
                if (cause.SocketErrorCode != SocketError.AddressAlreadyInUse) continue;
                throw new ClusterException(ClusterError.PortInUse, $"The web server cannot listen on {port}: address already in use. So "
                    + "this process adds no node. Stop the other process, or give this one other --urls.", cause);
            }
        }
    }

    // Follows Kestrel's precedence. If it cannot tell which addresses apply, it returns none.
    private static IEnumerable<IPEndPoint> FindPorts(IServiceProvider services, IServer server)
    {
        KestrelServerOptions kestrel = services.GetRequiredService<IOptions<KestrelServerOptions>>().Value;
        IConfiguration host = services.GetRequiredService<IConfiguration>();
        object? inCode = typeof(KestrelServerOptions).GetProperty("CodeBackedListenOptions", BindingFlags.Instance | BindingFlags.NonPublic)
            ?.GetValue(kestrel);
        if (inCode is not ICollection listens || host[WebHostDefaults.PreferHostingUrlsKey] is not null) return [];

        IConfigurationSection? section = kestrel.ConfigurationLoader?.Configuration.GetSection("Endpoints");
        string[] named = [.. section?.GetChildren().Select(static one => $"{one["Url"]}") ?? []];
        if (listens.Count + named.Length > 0)
            return listens.OfType<ListenOptions>().Select(static one => one.IPEndPoint).Concat(named.Select(Parse)).OfType<IPEndPoint>();
        string[][] choices =
        [
            [.. server.Features.Get<IServerAddressesFeature>()?.Addresses ?? []],
            Read(WebHostDefaults.ServerUrlsKey),
            [.. Read(WebHostDefaults.HttpPortsKey).Concat(Read(WebHostDefaults.HttpsPortsKey)).Select(static port => $"http://*:{port}")],
            ["http://localhost:5000"],
        ];
        return choices.First(static urls => urls.Length > 0).Select(Parse).OfType<IPEndPoint>();

        string[] Read(string key) => host[key]?.Split(';', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries) ?? [];
    }

    // Any other host than an IP address includes the loopback.
    private static IPEndPoint? Parse(string url) =>
        Uri.TryCreate(url.Replace('*', 'a').Replace('+', 'a'), UriKind.Absolute, out Uri? uri) && uri is { AbsolutePath: "/", Port: > 0 }
            ? new IPEndPoint(IPAddress.TryParse(uri.Host, out IPAddress? address) ? address : IPAddress.Loopback, uri.Port)
            : null;
}
