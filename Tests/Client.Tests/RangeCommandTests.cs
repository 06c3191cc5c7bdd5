using Quorleans.Clerk;
using Quorleans.Client.Tests.Fakes;

namespace Quorleans.Client.Tests;

/// <summary>Commands on many keys at one moment.</summary>
public sealed class RangeCommandTests : IDisposable
{
    private readonly ClientHarness _client = new();

    public RangeCommandTests()
    {
        foreach (string key in (string[])["a1", "a2", "a3", "b"]) _client.Store[key] = $"of {key}";
    }

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task Scan_CountsKeys()
    {
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("scan", "--prefix", "a", "--count"));
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("scan", "--count", "--json"));
        Assert.Equal("3\n{\"count\":4}\n", _client.Out);
    }

    [Fact]
    public async Task Scan_GoesBackwards_WithoutValues()
    {
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("scan", "--reverse", "--keys", "--limit", "3"));
        Assert.Equal("b\na3\na2\n", _client.Out);
        Assert.Contains("there are more keys", _client.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Scan_ReadsOneMoment()
    {
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("scan", "--snapshot", "--from", "a3"));
        Assert.Equal("a3\tof a3\nb\tof b\n", _client.Out);
        Assert.Equal(ExitCode.Usage, await _client.RunAsync("scan", "--snapshot", "--continue", "x"));
    }

    [Fact]
    public async Task Del_RemovesARange()
    {
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("del", "--prefix", "a", "--from", "a2"));
        Assert.Equal("ok, 2 keys deleted\n", _client.Out);
        Assert.Equal(("of a1", null, null, "of b"), (_client.Store["a1"], _client.Store["a2"], _client.Store["a3"], _client.Store["b"]));
    }

    [Fact]
    public async Task Del_HoldsNoCapture_WhileItRemovesKeys()
    {
        for (int i = 0; i < 1500; i++) _client.Store[$"k{i}"] = "v";
        int captured = 0;
        _client.Store.Before = (operation, _) =>
        {
            if (operation == "delete" && !_client.Cluster.LastCapture.IsDisposed) Interlocked.Increment(ref captured);
            return null;
        };
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("del", "--prefix", "k"));
        Assert.Equal(("ok, 1500 keys deleted\n", 0), (_client.Out, captured));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task KeysToRemove_AreReadInPortions_WithoutReservedOnes(bool isReverse)
    {
        foreach (string key in (string[])["$5", "$6", "$grains/x"]) _client.Store[key] = "v";
        FakeStoreReader store = new(_client.Store);
        int captures = 0;
        List<string> keys = await CaptureExtensions.ReadKeysAsync(new CaptureScan { IsReverse = isReverse }, ScanAsync, portionKeys: 2)
            .Select(static item => System.Text.Encoding.UTF8.GetString(item.Key.Span)).ToListAsync(TestContext.Current.CancellationToken);
        if (isReverse) keys.Reverse();
        Assert.Equal(("$5 $6 a1 a2 a3 b", 4), (string.Join(' ', keys), captures));

        IAsyncEnumerable<ScanItem> ScanAsync(CaptureScan rest)
        {
            captures++;
            return store.ScanAsync(rest, CancellationToken.None);
        }
    }

    [Fact]
    public async Task Export_ReadsOnlyAroundItsPrefix()
    {
        for (int i = 0; i < 100; i++) (_client.Store[$"A{i}"], _client.Store[$"z{i}"]) = ("v", "v");
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("export", "--prefix", "a"));
        Assert.Equal(["a1", "a2", "a3"], _client.JsonLines().Select(static line => line.GetProperty("key").GetString()));
        Assert.InRange(_client.Cluster.LastCapture.ItemsRead, 3, 10);
    }

    [Fact]
    public async Task Del_SaysHowManyKeysItRemoved_WhenOneFails()
    {
        _client.Store.Before = static (operation, key) => operation == "delete" && key == "a3" ? ClientHarness.Failure(OperationOutcome.DidNotHappen, "The deadline passed. It did not happen.") : null;
        Assert.Equal(ExitCode.Error, await _client.RunAsync("del", "--prefix", "a"));
        Assert.Equal("error: At least 2 keys were removed, but not all. The first error: The deadline passed. It did not happen. Repeat the command to remove the rest\n", _client.Error);

        // The other keys are gone.
        FakeStoreReader store = new(_client.Store);
        ClerkException nothing = await Assert.ThrowsAsync<ClerkException>(() => _client.Store.DeleteAllAsync(store.ScanAsync(new CaptureScan { Prefix = "a"u8.ToArray() }, CancellationToken.None)));
        Assert.Equal(OperationOutcome.DidNotHappen, nothing.Outcome);
        ClerkException part = await Assert.ThrowsAsync<ClerkException>(() => _client.Store.DeleteAllAsync(store.ScanAsync(new CaptureScan(), CancellationToken.None)));
        Assert.Equal(OperationOutcome.Unknown, part.Outcome);
    }

    [Theory]
    [InlineData("del")]
    [InlineData("del", "--prefix", "")]
    [InlineData("del", "--from", "a", "--to", "")]
    [InlineData("del", "--from", "", "--to", "b")]
    [InlineData("del", "--prefix", "", "--from", "a")]
    [InlineData("del", "a1", "--prefix", "a")]
    public async Task Del_NeedsAKeyOrARange(params string[] words)
    {
        Assert.Equal(ExitCode.Usage, await _client.RunAsync(words));
        Assert.Equal("of b", _client.Store["b"]);
    }

    /// <summary>In a script, an empty bound usually comes from a variable without a value.</summary>
    [Theory]
    [InlineData("--prefix", "restore", "a.qbackup", "--overwrite", "--prefix", "")]
    [InlineData("--prefix", "export", "--prefix", "")]
    [InlineData("--prefix", "scan", "--prefix", "")]
    [InlineData("--to", "scan", "--from", "a", "--to", "")]
    [InlineData("--from", "scan", "--count", "--from", "")]
    [InlineData("--prefix", "watch", "--count", "1", "--prefix", "")]
    [InlineData("--to", "watch", "--count", "1", "--from", "a", "--to", "")]
    [InlineData("KEY", "watch", "", "--count", "1")]
    public async Task EmptyBounds_AreRefused(string bound, params string[] words)
    {
        Assert.Equal(ExitCode.Usage, await _client.RunAsync(words));
        Assert.Contains($"{bound} is empty. Leave it out", _client.Error, StringComparison.Ordinal);
        Assert.Equal((0, 0), (_client.Store.Calls, _client.Cluster.Captures));
    }
}
