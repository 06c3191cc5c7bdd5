namespace Quorleans.Grains.Placement;

/// <summary>The name of <see cref="NodePlacement"/> in this silo's manifest.</summary>
/// <remarks>
/// Orleans names a placement strategy after its class. It takes a grain type's strategy from the manifest of any silo, chosen by the
/// hash codes of the addresses. If a silo does not know that name, all its calls to such grains fail until the membership changes. So
/// this program accepts the names of all releases, and publishes one that the other nodes know.
/// </remarks>
internal sealed class PlacementName
{
    /// <summary>The only name that the first release knows. The second release knows only the name of the class.</summary>
    public const string OfFirstRelease = "HomePlacement";

    /// <summary>Whether to publish <see cref="OfFirstRelease"/>. Set it before the silo starts.</summary>
    public bool IsOfFirstRelease { get; set; }
}
