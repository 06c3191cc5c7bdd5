using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;

namespace Quorleans.Tests.Shared.Processes;

/// <summary>
/// Keeps the clouds' SDKs in this process and its children away from real accounts and metadata addresses. From the start they have dummy
/// credentials, a region, and an endpoint on the loopback.
/// </summary>
internal static class DummyCloud
{
    public const string User = "test", Password = "testsecret";

    // It does not listen, so a test that names no server of its own is refused.
    private static readonly Socket Endpoint = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    [ModuleInitializer]
    internal static void Use()
    {
        foreach (string name in Environment.GetEnvironmentVariables().Keys)
            if (name.Split('_')[0] is "AWS" or "AZURE" || name == "QUORLEANS_ARCHIVE_KEY") Environment.SetEnvironmentVariable(name, null);
        Endpoint.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        string none = Path.Combine(AppContext.BaseDirectory, "no-profiles");
        (string, string)[] settings =
        [
            ("AWS_ACCESS_KEY_ID", User), ("AWS_SECRET_ACCESS_KEY", Password), ("AWS_REGION", "us-east-1"),
            ("AWS_ENDPOINT_URL", $"http://{Endpoint.LocalEndPoint}"), ("AWS_EC2_METADATA_DISABLED", "true"),
            ("AWS_CONFIG_FILE", none), ("AWS_SHARED_CREDENTIALS_FILE", none),
            ("AZURE_TOKEN_CREDENTIALS", "EnvironmentCredential"), ("AZURE_AUTHORITY_HOST", $"https://{Endpoint.LocalEndPoint}"),
        ];
        foreach ((string name, string value) in settings) Environment.SetEnvironmentVariable(name, value);
    }
}
