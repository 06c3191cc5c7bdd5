using Quorleans.Clerk;

namespace Quorleans.Client;

/// <summary>The cluster, and the options of the connection.</summary>
internal sealed record ConnectOptions
{
    private static readonly TimeSpan LeastAnswerTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The gateways as the user wrote them: <c>HOST:PORT[,HOST:PORT…]</c>.</summary>
    public required string Gateways { get; init; }

    /// <summary>The gateway to use if none of <see cref="Gateways"/> accepts a connection; null if the user named the cluster.</summary>
    public string? FallbackGateway { get; init; }

    /// <summary>The HTTP address that a server at <see cref="Gateways"/> has; null if the user named the cluster.</summary>
    public string? ServerHttp { get; init; }

    /// <summary>The configuration file of a cluster of processes, which has the nodes' addresses; null to use <see cref="Gateways"/>.</summary>
    public string? Config { get; init; }

    /// <summary>Orleans' id of the cluster; null: <c>quorleans</c>, or Orleans' own default, which an application without such a setting has.</summary>
    public string? ClusterId { get; init; }

    /// <summary>The secret and the certificate files.</summary>
    public SecurityOptions Security { get; init; } = new();

    /// <summary>The deadline of each operation over all its attempts.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Whether the user has set <see cref="Timeout"/>. It then also replaces the longer defaults of slow calls.</summary>
    public bool IsTimeoutGiven { get; init; }

    /// <summary>The wait for one host that may be silent: a fifth of <see cref="Timeout"/>, but 2 s if the timeout allows that.</summary>
    /// <remarks>A survey reports silent nodes and must still end in time, although it needs several rounds of calls.</remarks>
    public TimeSpan AnswerTimeout =>
        TimeSpan.FromTicks(Math.Min(Timeout.Ticks, Math.Max(LeastAnswerTimeout.Ticks, Timeout.Ticks / 5)));

    /// <summary>The timeout of one attempt, after which it is sent again; null for the Clerk's default.</summary>
    public TimeSpan? AttemptTimeout { get; init; }

    /// <summary>Whether concurrent operations are batched.</summary>
    public bool Batch { get; init; } = true;

    /// <summary>Changes further options of the Clerk, or null.</summary>
    public Action<ClerkOptions>? ConfigureClerk { get; init; }

    /// <summary>The timeout of a slow call: the user's, or else the call's default.</summary>
    public TimeSpan TimeoutOr(TimeSpan usual) => IsTimeoutGiven ? Timeout : usual;
}
