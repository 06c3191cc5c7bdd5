using Quorleans.Hosting;

namespace Quorleans.Tests.Shared.Clusters;

/// <summary>Finds the leaders of an embedded cluster by the rule of Quorleans.Testing: a majority must follow them.</summary>
internal static class EmbeddedGroups
{
    /// <summary>A group as the running nodes see it.</summary>
    public static async Task<TestGroup> ReadGroupAsync(this EmbeddedCluster cluster, string group) =>
        new(group, [.. await cluster.GetReplicasAsync(group)]);

    /// <summary>The node that leads a group; null if there is none.</summary>
    public static async Task<string?> FindLeaderAsync(this EmbeddedCluster cluster, string group) =>
        (await cluster.ReadGroupAsync(group)).Leader?.Node;
}
