namespace Quorleans.Client;

/// <summary>Connects to clusters.</summary>
internal interface IClusterConnector
{
    /// <summary>Connects. Throws <see cref="ClientException"/> after a short time if no gateway answers.</summary>
    Task<ICluster> ConnectAsync(ConnectOptions options, CancellationToken cancellationToken);

    /// <summary>Whether the default addresses lead to an application, and not to a server.</summary>
    Task<bool> UsesFallbackAsync(ConnectOptions options, CancellationToken cancellationToken) => Task.FromResult(false);
}
