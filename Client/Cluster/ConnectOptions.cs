using Quorleans.Clerk;

namespace Quorleans.Client;

/// <summary>The cluster, and the options of the connection.</summary>
internal sealed record ConnectOptions
{
    /// <summary>The gateways as the user wrote them: <c>HOST:PORT[,HOST:PORT…]</c>.</summary>
    public required string Gateways { get; init; }

    /// <summary>The configuration file of a cluster of processes, which has the nodes' addresses; null to use <see cref="Gateways"/>.</summary>
    public string? Config { get; init; }

    /// <summary>Orleans' id of the cluster; null: <c>quorleans</c>, or Orleans' own default, which an application without such a setting has.</summary>
    public string? ClusterId { get; init; }

    /// <summary>The secret and the certificate files.</summary>
    public SecurityOptions Security { get; init; } = new();

    /// <summary>The deadline of each operation over all its attempts.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The timeout of one attempt, after which it is sent again; null for the Clerk's default.</summary>
    public TimeSpan? AttemptTimeout { get; init; }

    /// <summary>Whether concurrent operations are batched.</summary>
    public bool Batch { get; init; } = true;

    /// <summary>Changes further options of the Clerk, or null.</summary>
    public Action<ClerkOptions>? ConfigureClerk { get; init; }
}
