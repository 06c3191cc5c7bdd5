using Orleans.Metadata;
using Quorleans.Grains.Raft;

namespace Quorleans.Hosting;

/// <summary>
/// Puts a prefix before the names of the store's own grains in an application's silos: <c>quorleans.node</c>. By Orleans' convention <c>NodeGrain</c> is called <c>node</c>, and
/// an application may have a grain of that name.
/// </summary>
internal sealed class OwnGrainTypes : IGrainTypeProvider
{
    private const string Prefix = "quorleans.", Suffix = "Grain";

    /// <inheritdoc/>
    public bool TryGetGrainType(Type type, out GrainType grainType)
    {
        bool isOwn = type.Assembly == typeof(NodeGrain).Assembly && type.Name.EndsWith(Suffix, StringComparison.Ordinal);
        grainType = isOwn ? GrainType.Create(Prefix + type.Name[..^Suffix.Length].ToLowerInvariant()) : default;
        return isOwn;
    }
}
