using Xunit.Sdk;
using Xunit.v3;

namespace Quorleans.Processes.Tests;

/// <summary>Starts <see cref="ClusterTests"/> first. Its tests run one after the other and take longest, so a late start would leave them running alone at the end.</summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    public IReadOnlyCollection<T> OrderTestCollections<T>(IReadOnlyCollection<T> testCollections)
        where T : ITestCollection =>
        [.. testCollections.OrderByDescending(static collection => collection.TestCollectionDisplayName.Contains(typeof(ClusterTests).FullName!, StringComparison.Ordinal))];
}
