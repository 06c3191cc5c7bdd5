using Microsoft.Extensions.DependencyInjection;
using Orleans.TestingHost;
using Quorleans.Clerk;

namespace Quorleans.Testing;

/// <summary>
/// Connects the test's client to the silos that run. By itself it would learn of a crash or a restart only from failed calls, or after a
/// minute. A new client would break the test's grain references.
/// </summary>
internal static class ClientGateways
{
    /// <summary>Makes one attempt.</summary>
    /// <returns>The reason for a failure, or null.</returns>
    public static async Task<string?> ConnectAsync(IServiceProvider client, IEnumerable<SiloHandle> silos)
    {
        List<SiloAddress> gateways = [.. silos.Select(static silo => silo.GatewayAddress).Where(static one => one?.Endpoint.Port > 0)];
        await ((Task)Call(TestHostPrivates.SetGateways, client, gateways, TimeSpan.Zero)).ConfigureAwait(false);
        foreach (SiloAddress gateway in gateways)
        {
            object connecting = Call(TestHostPrivates.Connect, client, gateway);
            Task connected = (Task)connecting.GetType().GetMethod(nameof(ValueTask.AsTask))!.Invoke(connecting, null)!;
            await connected.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!connected.IsCompletedSuccessfully) return $"The client cannot connect to the gateway {gateway.Endpoint}.";
        }

        return null;
    }

    private static object Call(PrivateMember member, IServiceProvider client, params object[] arguments) =>
        member.Method.Invoke(client.GetRequiredService(member.Method.DeclaringType!), arguments)!;
}
