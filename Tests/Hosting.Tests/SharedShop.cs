namespace Quorleans.Hosting.Tests;

/// <summary>Three processes of the Shop for tests that run one after the other. Each test has customers of its own.</summary>
[CollectionDefinition(nameof(SharedShop))]
public sealed class SharedShop : ICollectionFixture<SharedShop>, IAsyncDisposable
{
    /// <summary>Each test first calls <c>StartAsync</c>, which fails if a process has ended by itself.</summary>
    internal ShopProcesses Processes { get; } = new(Programs.Shop);

    public ValueTask DisposeAsync() => Processes.DisposeAsync();
}
