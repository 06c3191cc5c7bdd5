using System.Reflection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting.Tests;

/// <summary>The security settings of a connection, and the calls that carry a password.</summary>
public sealed class ClientSecurityTests
{
    [Theory]
    [InlineData(TlsMode.Require, typeof(INodeGrain), false, true)]
    [InlineData(TlsMode.Require, typeof(IManagementGrain), false, false)]
    [InlineData(TlsMode.Require, typeof(IManagementGrain), true, true)]
    [InlineData(TlsMode.Allow, typeof(INodeGrain), true, false)]
    [InlineData(null, typeof(INodeGrain), true, false)]
    public async Task Password_IsSentOnlyWithTls_ToGrainsThatCheckIt(TlsMode? mode, Type grain, bool checksAllCalls, bool isSent)
    {
        ClusterSecret? secret = mode is null ? null : ClusterSecret.Parse(ClusterSecret.Create(), "It");
        ClientSecurity security = ClientSecurity.Open(secret, null, new ClusterCredentials("ann", "pass"), mode ?? default);
        IOutgoingGrainCallContext context = DispatchProxy.Create<IOutgoingGrainCallContext, RecordedCall>();
        RecordedCall call = (RecordedCall)context;
        call.Method = grain.GetMethods()[0];
        await new ClientLogin(security with { ChecksAllCalls = checksAllCalls }).Invoke(context);
        Assert.Equal(isSent ? "ann:pass" : null, call.User);
        Assert.Null(RequestContext.Get(CallGuard.UserEntry));
    }

    [Theory]
    [InlineData("Secret", "short", "too short")]
    [InlineData("Tls:Authority", "ca.crt", "needs the paths")]
    [InlineData("Credentials:User", "a:b", "without a colon")]
    public void WrongSetting_IsRefused_WhenTheClerkIsCreated(string name, string value, string cause)
    {
        IConfiguration settings = new ConfigurationBuilder().AddInMemoryCollection(
            new Dictionary<string, string?> { ["Credentials:User"] = "ann", ["Credentials:Password"] = "pass", [name] = value }).Build();
        using ServiceProvider services = new ServiceCollection().AddQuorleansClerk("127.0.0.1:1", settings.Bind).BuildServiceProvider();
        Assert.Contains(cause, Assert.Throws<ClusterException>(services.GetRequiredService<IClerk>).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void AnEmptySecret_TurnsTheApplicationsOff()
    {
        (ClusterSecret, TlsMode) application = (ClusterSecret.Parse(ClusterSecret.Create(), "It"), TlsMode.Require);
        Assert.NotNull(new ClerkConnectionOptions().OpenSecurity(application).Gateways);
        Assert.Null(new ClerkConnectionOptions { Secret = "" }.OpenSecurity(application).Gateways);
    }
}

/// <summary>An outgoing call that records its user.</summary>
public class RecordedCall : DispatchProxy
{
    internal MethodInfo? Method { get; set; }

    internal object? User { get; private set; } = "not invoked";

    /// <inheritdoc/>
    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        if (targetMethod!.Name != nameof(IGrainCallContext.Invoke)) return Method;
        User = RequestContext.Get(CallGuard.UserEntry);
        return Task.CompletedTask;
    }
}
