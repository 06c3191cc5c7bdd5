using System.ComponentModel;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.MapReduce.Tasks;

/// <summary>Runs built-in applications with one host and users' assemblies with another.</summary>
/// <param name="builtIn">The host for built-in applications.</param>
/// <param name="users">Creates the host for users' assemblies at the first use; null: they are refused.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class AttemptHosts(IAttemptHost builtIn, Func<IAttemptHost>? users) : IAttemptHost
{
    private readonly Lazy<IAttemptHost>? _users = users is null ? null : new Lazy<IAttemptHost>(users);

    /// <inheritdoc/>
    public Task<TaskOutcome> RunAsync(TaskOrder order, AttemptEnvironment environment, TaskProgress progress, AttemptLog log, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(order);
        if (ApplicationLoader.IsBuiltIn(order.Spec.Application)) return builtIn.RunAsync(order, environment, progress, log, cancellation);
        if (_users is not null) return _users.Value.RunAsync(order, environment, progress, log, cancellation);
        return Task.FromResult(TaskOutcome.Failed(order.Key, TaskFailureKind.Job, $"this cluster runs no assemblies of users, such as {order.Spec.Application}; run it with --local"));
    }
}
