using Quorleans.Tests.Shared;

namespace Quorleans.Archive.Tests;

/// <summary>The SDK reads its environment once and loads assemblies by name, so each case starts the real CLI.</summary>
[Slow]
public sealed class AwsCredentialTests : IAsyncLifetime
{
    private const string Role = "arn:aws:iam::000000000000:role/archive";
    private readonly TestDirectory _home = TestDirectory.OnDisk();
    private readonly AwsModel _aws = new();

    public ValueTask InitializeAsync() => new(_aws.StartAsync());

    public async ValueTask DisposeAsync()
    {
        await _aws.DisposeAsync();
        _home.Dispose();
    }

    [Fact]
    public Task Role_IsAssumed_WithTheKeysOfAnotherProfile() => SignsAsync("role-by-keys", new()
    {
        ["AWS_PROFILE"] = "role",
        ["AWS_SHARED_CREDENTIALS_FILE"] = Write(
            "credentials", $"[keys]\naws_access_key_id=keys\naws_secret_access_key=dummy\n[role]\nrole_arn={Role}\nsource_profile=keys\n"),
    });

    [Fact]
    public Task Role_IsAssumed_WithTheTokenOfAServiceAccount() =>
        SignsAsync("role-by-pod", new() { ["AWS_ROLE_ARN"] = Role, ["AWS_WEB_IDENTITY_TOKEN_FILE"] = Write("token", "pod") });

    [Theory]
    [InlineData(1, "role-by-cached")]
    [InlineData(-1, "role-by-renewed")]
    public Task SingleSignOn_UsesTheCachedToken_OrRenewsIt(int hoursLeft, string key)
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "HOME does not move the cache of tokens.");
        DateTime now = DateTime.UtcNow;
        // The file's name is the SHA-1 of the session's name.
        Write(".aws/sso/cache/d25187dc137f35c88bc80ec8c3ffbdb17b5eb873.json", $$"""
            { "startUrl": "{{_aws.Url}}/start", "region": "us-east-1", "accessToken": "cached", "refreshToken": "dummy",
              "clientId": "dummy", "clientSecret": "dummy",
              "expiresAt": "{{now.AddHours(hoursLeft):s}}Z", "registrationExpiresAt": "{{now.AddDays(30):s}}Z" }
            """);
        string config = Write(".aws/config", "[profile sso]\nsso_session=team\nsso_account_id=000000000000\nsso_role_name=archive\n"
            + $"[sso-session team]\nsso_region=us-east-1\nsso_start_url={_aws.Url}/start\nsso_registration_scopes=sso:account:access\n");
        return SignsAsync(key, new() { ["AWS_PROFILE"] = "sso", ["AWS_CONFIG_FILE"] = config });
    }

    private string Write(string name, string text)
    {
        string path = Path.Combine(_home.Path, name);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text);
        return path;
    }

    private async Task SignsAsync(string key, Dictionary<string, string> variables)
    {
        variables["HOME"] = _home.Path;
        // As the proxy, the model also gets the requests of a client that ignores the endpoint.
        foreach (string name in (string[])["AWS_ENDPOINT_URL", "http_proxy", "https_proxy"]) variables[name] = _aws.Url;
        variables["no_proxy"] = "127.0.0.1";
        variables["AWS_ACCESS_KEY_ID"] = variables["AWS_SECRET_ACCESS_KEY"] = "";
        await using ChildProcess cli =
            await ChildProcess.StartAsync(Programs.Client, ["archive", "status", "--archive", "s3://bucket"], environment: variables);
        await cli.WaitAsync();
        Assert.True(cli.Error.Contains("there is no archive", StringComparison.Ordinal), cli.ToString());
        Assert.Equal([key], _aws.BucketKeys.Distinct());
    }
}
