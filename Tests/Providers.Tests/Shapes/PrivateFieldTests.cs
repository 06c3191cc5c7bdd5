using Quorleans.Providers.Tests.Clusters;

namespace Quorleans.Providers.Tests.Shapes;

/// <summary>Private fields of a class without attributes.</summary>
[Collection(nameof(ClassesNode))]
[Slow]
public sealed class PrivateFieldTests(OneNode node) : IDisposable
{
    private readonly Builds _builds = new(node.Clerk) { AllowsAllTypes = false };

    public void Dispose() => _builds.Dispose();

    [Theory]
    [InlineData("Lazy<int> _f = new(() => 1);", "_ = _f.Value")]
    [InlineData("System.Threading.SemaphoreSlim _f = new(1);", "_f.Wait()")]
    [InlineData("Task<int> _f;", "_f = Task.FromResult(1)")]
    [InlineData("readonly object _f = new();", "lock (_f) { }")]
    [InlineData("[System.Text.Json.Serialization.JsonIgnore] bool _f;", "_f = true")]
    [InlineData("[Newtonsoft.Json.JsonIgnore] bool _f;", "_f = true")]
    public async Task FieldWithoutStoredData_IsAcceptedSilently(string field, string use)
    {
        Build build = await DeployAsync(field, use);
        await build.RunAsync();
        Assert.Equal("{A:1}", await build.ReadAsync());
        Assert.Empty(build.Messages);
        Assert.Empty(build.Verify(build.Accept(null)));
    }

    [Fact]
    public async Task FieldThatMayBeData_IsNamedBeforeItsWriteFails()
    {
        const string Warning = "S._f is not stored";
        string file = (await DeployAsync("", "")).Accept(null);
        Build build = await DeployAsync("bool _f;", "_f = true");

        Assert.Contains(Warning, Assert.Single(build.Messages));
        Assert.Contains(Warning, Assert.Throws<InvalidOperationException>(() => build.Verify(file)).Message);
        Assert.Contains(Warning, build.Verify(build.Accept(file)));
        Assert.Contains(Warning, build.Verify(file.Replace("format 2", "", StringComparison.Ordinal)));
        await Assert.ThrowsAsync<QuorleansStorageException>(() => build.RunAsync());
    }

    [Theory]
    [InlineData("[Newtonsoft.Json.JsonIgnore]", true)]
    [InlineData("[NonSerialized]", true)]
    [InlineData("[System.Text.Json.Serialization.JsonIgnore]", true)]
    [InlineData("", false)]
    public async Task ClassWithoutStoredMembers_IsWrittenIfItsFieldIsMarked(string attribute, bool isWritten)
    {
        Build build = await _builds.DeployAsync($"class S {{ {attribute} int _f; public void Use() => _f++; }}", "s.Use()");

        if (isWritten) await build.RunAsync();
        else await Assert.ThrowsAsync<QuorleansStorageException>(() => build.RunAsync());
    }

    private Task<Build> DeployAsync(string field, string use) =>
        _builds.DeployAsync($"class S {{ public int A; {field} public void Use() {{ A++; {use}; }} }}", "s.Use()");
}
