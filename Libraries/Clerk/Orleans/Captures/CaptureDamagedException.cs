using Quorleans.GrainInterfaces;

namespace Quorleans.Clerk;

/// <summary>A capture has met a damaged file. It keeps its files, so only a new capture can use the repaired ones.</summary>
internal sealed class CaptureDamagedException(string node, CaptureDamage damage) : InvalidOperationException(damage.IsLost
    ? damage.Text
    : $"{damage.Text} Node {node} repairs it from the other replicas, and doctor shows the progress. Begin again.")
{
    /// <summary>Whether no replica has a good copy.</summary>
    public bool IsLost => damage.IsLost;
}
