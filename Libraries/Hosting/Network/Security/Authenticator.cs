using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using Quorleans.KeyValue.Members;

namespace Quorleans.Hosting;

/// <summary>Checks users and their roles. Thread-safe.</summary>
/// <remarks>
/// The slow hash is computed once for each password, also when many calls arrive with it at once. Later calls compare a fast one, under a key that only this process has. After five
/// different wrong passwords in a row, a user's next new attempt has to wait: one second, then twice as long each time, up to a minute. Clients that have logged in are not affected.
/// An application with an old password repeats it. A repeated wrong password is refused without another slow hash, which would delay all other users.
/// </remarks>
/// <param name="time">The clock.</param>
/// <param name="matches">Compares a password with a verifier.</param>
internal sealed class Authenticator(TimeProvider time, Func<string, ReadOnlyMemory<byte>, bool> matches)
{
    private const int FreeAttempts = 5, MostRemembered = 16, MostPauseSeconds = 60, MostFailures = 10_000;
    private readonly byte[] _key = RandomNumberGenerator.GetBytes(32);
    private readonly ConcurrentDictionary<string, (ReadOnlyMemory<byte> Verifier, byte[] Proof)> _known = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, Failure> _failures = new(StringComparer.Ordinal);
    // Wrong passwords must not use up the processors.
    private static readonly SemaphoreSlim OneAtATime = new(1, 1);
    private volatile UsersAnswer _users = UsersAnswer.None;

    /// <summary>Creates an instance.</summary>
    /// <param name="time">The clock.</param>
    public Authenticator(TimeProvider time)
        : this(time, static (password, verifier) => Password.Matches(password, verifier.Span))
    {
    }

    /// <summary>Reads the current users. Called before a new wrong password is refused.</summary>
    public Func<Task>? Refresh { get; set; }

    /// <summary>Whether calls need a user. Before the first user is added, a certificate suffices.</summary>
    public bool HasUsers => _users.Users.Count > 0;

    /// <summary>The secret that marks calls of nodes; null while it is unknown.</summary>
    public string? Secret { get; private set; }

    /// <summary>The users.</summary>
    public IReadOnlyList<ClusterUser> Users => _users.Users;

    /// <summary>Replaces the users.</summary>
    public void Learn(UsersAnswer users)
    {
        if (users.Version <= _users.Version) return;
        if (!users.Secret.IsEmpty) Secret = Convert.ToBase64String(users.Secret.Span);
        _users = users;
    }

    /// <summary>Whether a call has the nodes' secret.</summary>
    public bool IsNode(string? secret) =>
        secret is not null && Secret is { } own && CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(secret), Encoding.UTF8.GetBytes(own));

    /// <summary>Checks a user.</summary>
    /// <param name="credentials"><c>NAME:PASSWORD</c>, or null.</param>
    /// <param name="needed">The role that a call needs.</param>
    /// <returns>The error message, or null if the call is allowed.</returns>
    public async ValueTask<string?> RefuseAsync(string? credentials, UserRole needed)
    {
        if (!HasUsers) return null;
        if (needed == CallGuard.Node) return "Only nodes of the cluster may send this.";
        int colon = credentials?.IndexOf(':', StringComparison.Ordinal) ?? -1;
        if (colon <= 0) return $"This cluster has users. Set {ClusterCredentials.UserVariable} and {ClusterCredentials.PasswordVariable}.";
        string name = credentials![..colon], password = credentials[(colon + 1)..];
        byte[] proof = HMACSHA256.HashData(_key, Encoding.UTF8.GetBytes(credentials));
        if (!IsKnown(Find(name), proof) && await VerifyAsync(name, password, proof).ConfigureAwait(false) is { } refusal) return refusal;
        if (Find(name) is not { } user) return Wrong(name);
        return user.Role >= (int)needed ? null : $"User {name} has the role {Name((UserRole)user.Role)}; this needs the role {Name(needed)}.";
    }

    /// <summary>A role's name in commands and messages.</summary>
    public static string Name(UserRole role) => role.ToString().ToLowerInvariant();

    private ClusterUser? Find(string name) => _users.Users.FirstOrDefault(known => known.Name == name);

    private bool IsKnown(ClusterUser? user, byte[] proof) =>
        user is not null && _known.TryGetValue(user.Name, out var known) && known.Verifier.Span.SequenceEqual(user.Verifier.Span) && CryptographicOperations.FixedTimeEquals(known.Proof, proof);

    private async Task<string?> VerifyAsync(string name, string password, byte[] proof)
    {
        if (Repeats(name, proof)) return Wrong(name);
        if (MustWait(name) is { } early) return early;
        await OneAtATime.WaitAsync().ConfigureAwait(false);
        try
        {
            // A client repeats calls that get no answer soon. Those that waited here use the result of the first one: otherwise they would delay all other users.
            if (IsKnown(Find(name), proof)) return null;
            if (Repeats(name, proof)) return Wrong(name);
            if (MustWait(name) is { } late) return late;

            ClusterUser? user = Find(name);
            bool isRight = await MatchesAsync(password, user).ConfigureAwait(false);
            if (!isRight && Refresh is { } refresh)
            {
                // Another node may have changed the users since the last update.
                await refresh().ConfigureAwait(false);
                if (Find(name) is { } now && !now.Verifier.Span.SequenceEqual(VerifierOf(user).Span)) isRight = await MatchesAsync(password, user = now).ConfigureAwait(false);
            }

            if (isRight && user is not null)
            {
                _failures.TryRemove(name, out _);
                _known[name] = (user.Verifier, proof);
                return null;
            }

            if (_failures.Count > MostFailures) _failures.Clear();
            ReadOnlyMemory<byte> verifier = VerifierOf(user);
            _ = _failures.TryGetValue(name, out Failure? before);
            byte[][] others = before is not null && before.Verifier.Span.SequenceEqual(verifier.Span) ? before.Proofs : [];
            _failures[name] = new Failure((before?.Count ?? 0) + 1, time.GetTimestamp(), verifier, [proof, .. others.Take(MostRemembered - 1)]);
            return Wrong(name);
        }
        finally
        {
            OneAtATime.Release();
        }
    }

    private static readonly Lazy<ClusterUser> Unknown = new(static () => new ClusterUser("", 0, Password.Hash(Password.Create())));

    // The check takes as long for an unknown name as for a wrong password, so that its duration does not reveal which names exist.
    private async Task<bool> MatchesAsync(string password, ClusterUser? user) => await Task.Run(() => matches(password, VerifierOf(user))).ConfigureAwait(false) && user is not null;

    private static ReadOnlyMemory<byte> VerifierOf(ClusterUser? user) => (user ?? Unknown.Value).Verifier;

    private static string Wrong(string name) => $"The user {name} does not exist, or the password is wrong.";

    // Whether this is one of the user's last wrong passwords. They are checked again after the user's password has changed.
    private bool Repeats(string name, byte[] proof) =>
        _failures.TryGetValue(name, out Failure? last) && last.Verifier.Span.SequenceEqual(VerifierOf(Find(name)).Span) && last.Proofs.Any(known => CryptographicOperations.FixedTimeEquals(known, proof));

    private string? MustWait(string name) =>
        PauseOf(name) is > 0 and int seconds ? FormattableString.Invariant($"There were too many wrong passwords for user {name}. Try again in {seconds} s.") : null;

    private int PauseOf(string name)
    {
        if (!_failures.TryGetValue(name, out Failure? failures) || failures.Count < FreeAttempts) return 0;
        double pause = Math.Min(MostPauseSeconds, Math.Pow(2, Math.Min(failures.Count - FreeAttempts, 10)));
        return (int)Math.Ceiling(pause - time.GetElapsedTime(failures.Last).TotalSeconds);
    }

    /// <summary>A user's wrong passwords in a row.</summary>
    /// <param name="Count">The number of wrong passwords.</param>
    /// <param name="Last">The time of the last one.</param>
    /// <param name="Verifier">The verifier of the user's password at that time.</param>
    /// <param name="Proofs">The fast hashes of the last wrong passwords.</param>
    private sealed record Failure(int Count, long Last, ReadOnlyMemory<byte> Verifier, byte[][] Proofs);
}
