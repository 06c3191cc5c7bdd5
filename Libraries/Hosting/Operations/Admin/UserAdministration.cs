using Quorleans.KeyValue.Members;

namespace Quorleans.Hosting;

/// <summary>Lists and changes the users on a node, for <see cref="UserApi"/> and <see cref="OperatorGrain"/>.</summary>
/// <remarks>Every method throws a <see cref="ClusterException"/> if the cluster has no users, or refuses the change.</remarks>
/// <param name="host">The node.</param>
internal sealed class UserAdministration(NodeHost host)
{
    private IReadOnlyList<ClusterUser> Users => host.Users?.Users
        ?? throw Wrong("This cluster has no users. Only a standalone cluster with \"users\": true has them; see docs/security.md.");

    /// <summary>The users.</summary>
    public UserReport[] List() => [.. Users.Select(Describe)];

    /// <summary>Adds or changes a user.</summary>
    public async Task<UserReport> PutAsync(UserReport user, CancellationToken cancellationToken)
    {
        _ = Users;
        (ClusterUser made, UserReport report) = await Task.Run(() => Make(user), cancellationToken);
        if (made.Role != (int)UserRole.Operate) RequireOperator(except: user.Name);
        await ChangeAsync(new PutUser(made), cancellationToken);
        return report;
    }

    /// <summary>Removes a user.</summary>
    public async Task<UserReport> RemoveAsync(string name, CancellationToken cancellationToken)
    {
        ClusterUser user = Users.FirstOrDefault(known => known.Name == name) ?? throw Wrong($"There is no user '{name}'.");
        bool isLast = Users.Count == 1;
        if (!isLast) RequireOperator(except: name);
        await ChangeAsync(new RemoveUser(name), cancellationToken);
        return Describe(user) with { WasLast = isLast };
    }

    /// <summary>Changes the users, and follows the change on this node.</summary>
    public async Task ChangeAsync(MembersCommand change, CancellationToken cancellationToken)
    {
        if (await host.Members.ExecuteAsync(change, cancellationToken).ConfigureAwait(false) == MembersStatus.Full)
            throw Wrong($"There are {MembersLimits.MaxUsers} users; more are not possible. Remove one first.");
        await host.LearnUsersAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Checks the request for a user, and hashes the password. This takes long.</summary>
    /// <returns>The user, and the response to the request.</returns>
    /// <exception cref="ClusterException">The name, the role or the password is not allowed.</exception>
    public static (ClusterUser User, UserReport Report) Make(UserReport user)
    {
        if (!Enum.TryParse(user.Role, ignoreCase: true, out UserRole role) || !Enum.IsDefined(role))
            throw Wrong($"There is no role '{user.Role}'; the roles are read, write and operate.");
        if (user.Name.Length is 0 or > 64 || user.Name.Any(static c => c is ':' or '/' || char.IsControl(c)))
            throw Wrong("A user's name has 1 to 64 characters, without colons and slashes.");
        if (user.Password is { Length: < Password.Shortest }) throw Wrong($"A password has {Password.Shortest} characters or more.");
        string? created = user.Password is null ? Password.Create() : null;
        byte[] verifier = Password.Hash(created ?? user.Password!);
        return (new ClusterUser(user.Name, (int)role, verifier), new UserReport(user.Name, Authenticator.Name(role), created));
    }

    private static UserReport Describe(ClusterUser user) => new(user.Name, Authenticator.Name((UserRole)user.Role));

    private static ClusterException Wrong(string message) => new(ClusterError.WrongState, message);

    // Without an operator the users could not be changed any more.
    private void RequireOperator(string except)
    {
        if (!Users.Any(user => user.Name != except && user.Role == (int)UserRole.Operate))
            throw Wrong("One user must have the role operate. Add that one first.");
    }
}
