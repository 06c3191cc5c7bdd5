using System.Net;
using Quorleans.Grains.Raft;
using Quorleans.Hosting;

namespace Quorleans.Silo;

/// <summary>The text that the server prints when its nodes are up.</summary>
internal static class Banner
{
    public static string Of(INodeControl nodes, ServerOptions options, TimeSpan took)
    {
        (string title, string pages, string data, string hint) = nodes is NodeProcess { Node: var at } process
            ? ($"node {at.Name} is up", at.HttpUri.ToString(), DescribeData(at.Data, [process.Service]), Caution(process))
            : ($"is up: {nodes.Nodes.Count} nodes", $"http://127.0.0.1:{options.Http}/", DescribeData((EmbeddedCluster)nodes), FirstStep());
        return FormattableString.Invariant($"""
            Quorleans {title} in {took.TotalSeconds:F1} s.
              clients    {string.Join(", ", nodes.Nodes.Select(static node => node.Gateway))}
              status     {pages}
              dashboard  {(options.Dashboard ? $"{pages}dashboard" : "off")}
              browser    {(options.Browser ? $"{pages}browser" : "off; --browser shows the stored data")}
              health     {pages}readyz
              data       {data}{hint}
            Stop with Ctrl+C.
            """);
    }

    private static string DescribeData(EmbeddedCluster cluster) => DescribeData(
        cluster.Options.DataDirectory, [.. cluster.Nodes.Select(node => cluster.GetServices(node.Node)?.GetService<NodeService>())]);

    private static string DescribeData(string path, IReadOnlyList<NodeService?> nodes) =>
        !nodes.All(static node => node is { IsNew: true }) ? $"{path} (opened the existing store)"
        : nodes.Any(static node => node!.IsFounder) ? $"{path} (created a new store)"
        : $"{path} (joined the existing store)";

    private static string Caution(NodeProcess process) =>
        process.Certificates is { AcceptsPlain: false } || IPAddress.IsLoopback(process.Node.Address) ? ""
        : $"\n  caution    its ports at {process.Node.Address} have no TLS and no passwords: use them in a trusted network only";

    private static string FirstStep()
    {
        bool isInCheckout = File.Exists(Path.Combine(AppContext.BaseDirectory, "../../../../Client/Quorleans.Client.csproj"));
        return $"\nTry in another terminal:  {(isInCheckout ? "dotnet run -c Release --project Client --" : "quorleans")} put hello world";
    }
}
