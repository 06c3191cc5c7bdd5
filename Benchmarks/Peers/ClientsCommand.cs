using System.CommandLine;
using System.Text.Json;
using Quorleans.Benchmarks.Peers.Clients;

namespace Quorleans.Benchmarks.Peers;

/// <summary>
/// <c>peers-clients</c>, for <see cref="ClientsProcess"/>: runs the callers of one store in a separate process. Reads a <see cref="CellPlan"/> a line, answers
/// each with a
/// <see cref="CellResult"/>, and ends with its input.
/// </summary>
internal sealed class ClientsCommand : Command
{
    /// <summary>Its name.</summary>
    public const string CommandName = "peers-clients";

    private readonly Argument<string> _store = new("store");
    private readonly Argument<string> _endpoints = new("endpoints");

    public ClientsCommand()
        : base(CommandName)
    {
        Hidden = true;
        Add(_store);
        Add(_endpoints);
        SetAction(RunAsync);
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        await using IPeerClient client = await StoreKind.Of(parsed.GetRequiredValue(_store)).ConnectAsync(parsed.GetRequiredValue(_endpoints));
        ClosedLoop loop = new(client);
        while (await Console.In.ReadLineAsync(cancellationToken) is { } line)
        {
            CellPlan plan = JsonSerializer.Deserialize<CellPlan>(line) ?? throw new JsonException("A plan is missing.");
            await Console.Out.WriteLineAsync(JsonSerializer.Serialize(await loop.RunAsync(plan)), CancellationToken.None);
        }

        return 0;
    }
}
