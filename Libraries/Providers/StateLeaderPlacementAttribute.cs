using Orleans.Metadata;

namespace Quorleans.Providers;

/// <summary>
/// Activates a grain on the silo that leads the group with its states, which saves each read and write one round trip. It is only a hint:
/// without such a silo the default placement applies, and a change of leader moves no active grain.
/// </summary>
/// <remarks>
/// If a silo has a class with this attribute, the autopilot creates a group for each node, so that all silos get such grains. Another
/// placement attribute on the class takes precedence.
/// </remarks>
[AttributeUsage(AttributeTargets.Class)]
public sealed class StateLeaderPlacementAttribute : Attribute, IGrainPropertiesProviderAttribute
{
    // Not Orleans' property for placement: a silo of an earlier version would fail all calls to a class with an unknown strategy.
    private const string Property = "quorleans-state-leader";

    internal static bool IsOn(GrainProperties grain) =>
        grain.Properties.ContainsKey(Property) && !grain.Properties.ContainsKey(WellKnownGrainTypeProperties.PlacementStrategy);

    void IGrainPropertiesProviderAttribute.Populate(
        IServiceProvider services, Type grainClass, GrainType grainType, Dictionary<string, string> properties) =>
        properties[Property] = "1";
}
