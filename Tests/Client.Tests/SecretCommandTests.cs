using System.CommandLine;
using System.Security.Cryptography.X509Certificates;
using Quorleans.Client.Tests.Fakes;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.Client.Tests;

/// <summary><c>secret new</c>, <c>secret issue</c>, and the options for secrets and certificates.</summary>
public sealed class SecretCommandTests : IDisposable
{
    private readonly TestDirectory _folder = TestDirectory.OnDisk();
    private readonly ClientHarness _client = new();

    private string SecretFile => PathOf("cluster.secret");

    public void Dispose()
    {
        _client.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task New_PrintsAnotherValidSecret_EachTime()
    {
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("secret", "new", "--json"));
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("secret", "new", "--json"));
        string[] secrets = [.. _client.JsonLines().Select(static line => line.GetProperty("secret").GetString()!)];
        Assert.Equal(2, secrets.Distinct().Count());
        Assert.Equal(2, ClusterSecret.Parse(string.Join(',', secrets), "It").GetAuthorities().Count);
    }

    [Fact]
    public async Task New_WritesAPrivateFile_AndNeverReplacesIt()
    {
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("secret", "new", SecretFile));
        string secret = await File.ReadAllTextAsync(SecretFile);
        if (!OperatingSystem.IsWindows()) Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(SecretFile));
        Assert.Equal(ExitCode.Error, await _client.RunAsync("secret", "new", SecretFile));
        Assert.Equal(secret, await File.ReadAllTextAsync(SecretFile));
        Assert.DoesNotContain(secret.Trim(), _client.Out + _client.Error, StringComparison.Ordinal);
    }

    [Fact, Slow]
    public async Task Issue_MakesAClientsCertificate_ThatIsNotANodes()
    {
        await _client.RunAsync("secret", "new", SecretFile);
        string[] issue = ["secret", "issue", "ann", _folder.Path, "--days", "2", "--secret-file", SecretFile];
        Assert.Equal(ExitCode.Ok, await _client.RunAsync(issue));
        ClusterCertificates node = new(ClusterSecret.ReadFile(SecretFile), isNode: true, TimeProvider.System);
        ClusterCertificates ann = new(
            new TlsConfiguration { Authority = PathOf("ca.crt"), Certificate = PathOf("ann.crt"), Key = PathOf("ann.key") },
            TimeProvider.System);
        Assert.Equal((true, false, true), (node.IsClient(ann.Own), node.IsNode(ann.Own), ann.IsNode(node.Own)));
        Assert.InRange((ann.Expiry - DateTimeOffset.UtcNow).TotalDays, 1, 2);
        using X509Certificate2 browser = X509CertificateLoader.LoadPkcs12FromFile(PathOf("ann.p12"), null);
        Assert.Equal(ann.Own.Thumbprint, browser.Thumbprint);
        Assert.Equal(ExitCode.Error, await _client.RunAsync(issue));
    }

    [Theory]
    [InlineData("secret issue ca FOLDER --secret-file FILE", "'ca' is taken")]
    [InlineData("secret issue ../ann FOLDER --secret-file FILE", "cannot be called")]
    [InlineData("secret issue ann FOLDER --days 0 --secret-file FILE", "--days")]
    [InlineData("secret issue ann FOLDER", "needs the secret")]
    [InlineData("secret issue ann FOLDER --secret-file FILE", "too short")]
    [InlineData("get k --secret-file FILE", "too short")]
    [InlineData("node list --secret-file FOLDER/none", "does not exist")]
    [InlineData("get k --tls-ca FILE", "must be given together")]
    [InlineData("node list --tls-ca FILE --tls-cert FILE --tls-key FILE", "cannot be used")]
    public async Task WrongUsage_IsRefused_AndNothingIsDone(string line, string cause)
    {
        await File.WriteAllTextAsync(SecretFile, "short");
        string[] words = Array.ConvertAll(line.Split(' '), word =>
            word.Replace("FILE", SecretFile, StringComparison.Ordinal).Replace("FOLDER", _folder.Path, StringComparison.Ordinal));
        Assert.Equal(ExitCode.Usage, await _client.RunAsync(words));
        Assert.Contains(cause, _client.Error, StringComparison.Ordinal);
        Assert.Empty(_client.Cluster.Connects);
        Assert.Equal([SecretFile], Directory.GetFiles(_folder.Path));
    }

    [Fact]
    public async Task Console_GivesItsSecretToEachLine_WithEqualOptions()
    {
        await _client.RunAsync("secret", "new", SecretFile);
        GlobalOptions options = _client.Context.Options;
        options.TakeDefaults(
            new RootCommand { options.Gateway, options.Http, options.Timeout, options.SecretFile }.Parse(["--secret-file", SecretFile]));
        await _client.ScriptAsync("put k v\nget k\n"u8.ToArray());
        Assert.NotNull(_client.Cluster.Connects[0].Security.Secret);
        Assert.Equal(_client.Cluster.Connects[0], _client.Cluster.Connects[1]);
    }

    private string PathOf(string name) => Path.Combine(_folder.Path, name);
}
