using System.ComponentModel;
using Microsoft.Extensions.Hosting;

namespace Quorleans.Hosting;

/// <summary>
/// The lifetime of a host that the surrounding program starts and stops. The default lifetime handles the process's signals, so a SIGTERM would stop
/// each silo of an embedded cluster before the cluster itself.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ManualHostLifetime : IHostLifetime
{
    /// <inheritdoc/>
    public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <inheritdoc/>
    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
