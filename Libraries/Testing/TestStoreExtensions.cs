using System.Runtime.CompilerServices;
using Orleans.TestingHost;

namespace Quorleans.Testing;

/// <summary>Leads from Orleans' test clusters to their <see cref="TestStore"/>.</summary>
public static class TestStoreExtensions
{
    private static readonly ConditionalWeakTable<object, TestStore> Stores = [];

    /// <summary>Returns the store in the silos of a deployed cluster. Each call returns the same object.</summary>
    /// <exception cref="InvalidOperationException">
    /// No silo runs in this process, or the silos have not called <c>UseQuorleans</c>, or their settings name the nodes of a store.
    /// </exception>
    public static TestStore GetStore(this InProcessTestCluster cluster)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        return Stores.GetValue(cluster, _ => new TestStore(new InProcessAdapter(cluster)));
    }

    /// <inheritdoc cref="GetStore(InProcessTestCluster)"/>
    public static TestStore GetStore(this TestCluster cluster)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        return Stores.GetValue(cluster, _ => new TestStore(new ClassicAdapter(cluster)));
    }
}
