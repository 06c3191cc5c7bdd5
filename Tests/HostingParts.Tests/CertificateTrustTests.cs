using System.Security.Cryptography.X509Certificates;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.HostingParts.Tests;

public sealed class CertificateTrustTests : IDisposable
{
    private readonly TestAuthority _root = new();

    public void Dispose() => _root.Dispose();

    [Fact]
    public void ACertificateOfAnIntermediate_IsTrustedWithItsChain()
    {
        using TestAuthority intermediate = new(_root);
        Assert.Null(CheckNode(_root, intermediate, intermediate));
        Assert.Contains("issued by 'CN=test intermediate', and no chain leads", CheckNode(_root, intermediate), StringComparison.Ordinal);
    }

    [Fact]
    public void AnIntermediateAsTheAuthority_TrustsOnlyItsOwnCertificates()
    {
        // Both intermediates have the same name.
        using TestAuthority intermediate = new(_root), sibling = new(_root);
        Assert.Null(CheckNode(intermediate, intermediate));
        Assert.Null(CheckNode(intermediate, intermediate, intermediate, _root));
        Assert.NotNull(CheckNode(intermediate, _root, intermediate, _root));
        Assert.NotNull(CheckNode(intermediate, sibling));
        Assert.NotNull(CheckNode(intermediate, sibling, intermediate));
        Assert.NotNull(CheckNode(intermediate, sibling, sibling, intermediate, _root));
    }

    [Fact]
    public void AForeignChain_IsRefused_WhateverItContains()
    {
        // Both roots have the same name.
        using TestAuthority foreign = new(), intermediate = new(foreign);
        Assert.NotNull(CheckNode(_root, foreign, _root));
        Assert.NotNull(CheckNode(_root, foreign, foreign));
        Assert.NotNull(CheckNode(_root, intermediate, intermediate, _root));
        Assert.NotNull(CheckNode(_root, intermediate, intermediate, foreign, _root));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void AClient_CannotSignANodesCertificate(bool isMarkedAsAuthority)
    {
        using TestAuthority client = new(_root, isForClients: true, isMarkedAsAuthority);
        Assert.NotNull(CheckNode(_root, client, client));
    }

    [Fact]
    public void ARefusal_NamesItsCause()
    {
        CertificateTrust trust = new(Of(_root));
        using X509Certificate2 expired = _root.Issue(isNode: true, isExpired: true), client = _root.Issue();
        Assert.Equal(
            $"the certificate 'CN=test' expired on {CertificateTrust.Format(expired.NotAfter)}",
            trust.FindProblem(expired, [], CertificateTrust.ServerUsage));
        Assert.Contains("is not a node's", trust.FindProblem(client, [], CertificateTrust.ServerUsage), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(22 * 24, null)]
    [InlineData(20 * 24, false)]
    [InlineData(23, true)]
    [InlineData(-1, true)]
    public void TheAlarm_BeginsThreeWeeksBeforeTheEnd(int hoursLeft, bool? isSerious) => Assert.Equal(
        isSerious, SecurityAlarms.FindExpiry("It", DateTimeOffset.UnixEpoch.AddHours(hoursLeft), DateTimeOffset.UnixEpoch)?.IsSerious);

    private static string? CheckNode(TestAuthority trusted, TestAuthority issuer, params TestAuthority[] sent)
    {
        using X509Certificate2 node = issuer.Issue(isNode: true);
        return new CertificateTrust(Of(trusted)).FindProblem(node, Of(sent), CertificateTrust.ServerUsage);
    }

    private static X509Certificate2Collection Of(params TestAuthority[] authorities) =>
        [.. authorities.Select(static authority => X509Certificate2.CreateFromPem(authority.Pem))];
}
