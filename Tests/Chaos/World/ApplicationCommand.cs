using System.Net;
using Quorleans.Tests.Shared.Processes;

namespace Quorleans.Chaos;

/// <summary>
/// The command lines of the application's processes. They differ only in what a machine provides: address, ports and disk.
/// </summary>
internal static class ApplicationCommand
{
    /// <summary>The command of one process.</summary>
    /// <param name="own">Its place, with a data directory.</param>
    /// <param name="all">The places of all nodes.</param>
    /// <param name="plants">Whether the application has its planted faults.</param>
    /// <param name="detectsFast">Whether it calls <c>UseQuorleansFailureDetection</c>.</param>
    public static string[] Of(NodePlace own, NodePlace[] all, bool plants, bool detectsFast = false) =>
    [
        Programs.ChaosApplication, "--contentRoot", Path.GetDirectoryName(Programs.ChaosApplication)!, $"--Plant={plants}",
        $"--FastDetection={detectsFast}",
        // The name of the cluster in the configuration file, through which the operator connects.
        "--Orleans:ServiceId=test",
        .. all.Select(static (place, i) => $"--Orleans:Quorleans:Nodes:{i}={place.Address}:{place.FirstPort + 3}"),
        $"--Orleans:Quorleans:DataDirectory={own.Data}",
        $"--Orleans:Endpoints:AdvertisedIPAddress={own.Address}",
        $"--Orleans:Endpoints:SiloPort={own.FirstPort}",
        $"--Orleans:Endpoints:GatewayPort={own.FirstPort + 1}",
        $"--urls=http://{own.Address}:{own.FirstPort + 2}",
        // The autopilot spreads the data sooner, and also replaces nodes during the longer outages.
        .. all.Length > 3 ? (string[])["--Orleans:Quorleans:Autopilot:TimeUntilDead=00:00:30"] : [],
        // On the loopback all nodes have one address, so a process cannot find its own.
        .. IPAddress.IsLoopback(own.Address) ? (string[])[$"--Orleans:Quorleans:Node={own.Name}"] : [],
    ];
}
