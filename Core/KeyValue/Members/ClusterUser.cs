using System.ComponentModel;

namespace Quorleans.KeyValue.Members;

/// <summary>A user of the cluster.</summary>
/// <param name="Name">The name.</param>
/// <param name="Role">The role's number; only the nodes interpret it.</param>
/// <param name="Verifier">A slow hash of the password.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ClusterUser(string Name, int Role, ReadOnlyMemory<byte> Verifier);

/// <summary>All users, and the secret by which nodes authenticate their calls to each other. Only nodes may read them.</summary>
/// <param name="Version">Grows with each change; 0: there was none.</param>
/// <param name="Secret">The secret; empty while there is none.</param>
/// <param name="Users">The users, by name.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record UsersAnswer(long Version, ReadOnlyMemory<byte> Secret, IReadOnlyList<ClusterUser> Users)
{
    /// <summary>The list before the first user is added.</summary>
    public static UsersAnswer None { get; } = new(0, default, []);
}
