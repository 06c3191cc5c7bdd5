using System.Buffers.Binary;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Hosting;
using Quorleans.KeyValue.Members;

namespace Quorleans.HostingParts.Tests;

public sealed class AuthenticatorTests
{
    private readonly FakeTimeProvider _time = new();

    [Fact, Slow]
    public async Task Roles_IncludeThoseBefore_AndWrongPasswordsHaveToWait()
    {
        Authenticator users = new(_time);
        Assert.Null(await users.RefuseAsync(null, UserRole.Operate));
        users.Learn(new UsersAnswer(1, new byte[] { 1, 2, 3 }, [User("ann", UserRole.Write, "secret of ann")]));
        Assert.Contains("QUORLEANS_USER", await users.RefuseAsync(null, UserRole.Read), StringComparison.Ordinal);
        Assert.Contains("does not exist, or the password is wrong", await users.RefuseAsync("bob:secret of ann", UserRole.Read), StringComparison.Ordinal);
        Assert.Null(await users.RefuseAsync("ann:secret of ann", UserRole.Read));
        Assert.Null(await users.RefuseAsync("ann:secret of ann", UserRole.Write));
        Assert.Equal("User ann has the role write; this needs the role operate.", await users.RefuseAsync("ann:secret of ann", UserRole.Operate));

        for (int i = 0; i < 5; i++) Assert.Contains("wrong", await users.RefuseAsync($"ann:guess {i}", UserRole.Read), StringComparison.Ordinal);
        Assert.Contains("Try again in 1 s", await users.RefuseAsync("ann:guess 5", UserRole.Read), StringComparison.Ordinal);
        Assert.Null(await users.RefuseAsync("ann:secret of ann", UserRole.Read));
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Contains("is wrong", await users.RefuseAsync("ann:guess 5", UserRole.Read), StringComparison.Ordinal);
        Assert.Contains("Try again in 2 s", await users.RefuseAsync("ann:guess 6", UserRole.Read), StringComparison.Ordinal);

        // A new password ends the old one.
        users.Learn(new UsersAnswer(2, new byte[] { 1, 2, 3 }, [User("ann", UserRole.Write, "another one")]));
        Assert.NotNull(await users.RefuseAsync("ann:secret of ann", UserRole.Read));
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Null(await users.RefuseAsync("ann:another one", UserRole.Read));
        Assert.True(users.IsNode(users.Secret));
        Assert.False(users.IsNode("AQID="));
        Assert.False(users.IsNode(null));
    }

    [Fact]
    public async Task CallsThatArriveTogether_ComputeTheSlowHashOnce_OrAsOftenAsAUserMayBeWrong()
    {
        const int Calls = 50, Free = 5;
        int hashes = 0;
        Authenticator users = new(_time, (password, _) =>
        {
            Interlocked.Increment(ref hashes);
            return password == "right";
        });
        users.Learn(new UsersAnswer(1, default, [new ClusterUser("ann", (int)UserRole.Read, new byte[] { 1 })]));

        Assert.All(await AskAsync(static _ => "ann:right"), Assert.Null);
        Assert.Equal(1, hashes);
        string?[] refusals = await AskAsync(static i => $"bob:{i}");
        Assert.Equal(Free, refusals.Count(static refusal => refusal!.Contains("does not exist", StringComparison.Ordinal)));
        Assert.Equal(Calls - Free, refusals.Count(static refusal => refusal!.Contains("Try again in 1 s", StringComparison.Ordinal)));
        Assert.Equal(1 + Free, hashes);

        // Applications that repeat old passwords cause no pause for the user.
        Assert.All(await AskAsync(static i => i % 2 == 0 ? "eve:old" : "eve:older"), static refusal => Assert.Contains("does not exist", refusal, StringComparison.Ordinal));
        Assert.Equal(3 + Free, hashes);

        // Another node adds the user. This node learns of it by its refresh only.
        users.Refresh = () =>
        {
            users.Learn(new UsersAnswer(2, default, [new ClusterUser("eve", (int)UserRole.Read, new byte[] { 2 })]));
            return Task.CompletedTask;
        };
        Assert.All(await AskAsync(static _ => "eve:right"), Assert.Null);

        Task<string?[]> AskAsync(Func<int, string> credentials) => Task.WhenAll(Enumerable.Range(0, Calls).Select(i => users.RefuseAsync(credentials(i), UserRole.Read).AsTask()));
    }

    // The number that OWASP recommends for PBKDF2 with SHA-256.
    [Fact]
    public void NewVerifier_Has600000Rounds() => Assert.Equal(600_000, BinaryPrimitives.ReadInt32LittleEndian(Password.Hash("a password").AsSpan(1)));

    private static ClusterUser User(string name, UserRole role, string password) => new(name, (int)role, Password.Hash(password, rounds: 1000));
}
