namespace Quorleans.Providers.Tests.Clusters;

/// <summary>The rules of grain storage and of reminders share one node.</summary>
[CollectionDefinition(nameof(RulesOnOneNode))]
public sealed class RulesOnOneNode : ICollectionFixture<OneNode>;

/// <summary>The rules of grain storage and of reminders share three nodes.</summary>
[CollectionDefinition(nameof(RulesOnThreeNodes))]
public sealed class RulesOnThreeNodes : ICollectionFixture<ThreeNodes>;

/// <summary>The rules of grain storage and of reminders share nodes that are killed in turn.</summary>
[CollectionDefinition(nameof(RulesOnKilledNodes))]
public sealed class RulesOnKilledNodes : ICollectionFixture<KilledNodes>;
