using Microsoft.Extensions.DependencyInjection;
using Quorleans.GrainInterfaces;

namespace Quorleans.Clerk;

/// <summary>Reads the clocks of a separate store by grain calls, because its peer ports may be out of reach.</summary>
/// <param name="connection">The connection. This class waits until an operation has opened it.</param>
internal sealed class GatewayClocks(ClerkConnection connection) : INodeClocks
{
    private volatile string[] _departed = [];

    /// <inheritdoc/>
    public async Task<IReadOnlyList<string>> ListAsync(CancellationToken cancellationToken)
    {
        await connection.Connected.WaitAsync(cancellationToken).ConfigureAwait(false);
        return [.. connection.Directory.Layout?.Nodes.Select(static node => node.Name) ?? []];
    }

    /// <inheritdoc/>
    public async Task<DateTimeOffset> ReadAsync(string node, TimeSpan timeout, CancellationToken cancellationToken)
    {
        IServiceProvider client = connection.Services!;
        HedgedCalls calls = new(client.GetRequiredService<IGrainFactory>(), client.GetService<INodeGateways>());
        NodeDetails details = await calls.CallAsync(
            node, route => route.GetGrain<INodeGrain>(node).GetDetails(), HedgedCalls.QuestionSilence, timeout, cancellationToken)
            .ConfigureAwait(false);
        if (details.Autopilot is { } autopilot) _departed = autopilot.Departed;
        return DateTimeOffset.FromUnixTimeMilliseconds(details.ClockMs);
    }

    /// <inheritdoc/>
    public Task<IReadOnlyList<string>> ListDepartedAsync(CancellationToken cancellationToken) =>
        Task.FromResult<IReadOnlyList<string>>(_departed);
}
