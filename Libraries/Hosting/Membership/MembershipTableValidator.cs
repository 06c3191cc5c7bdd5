using Microsoft.Extensions.DependencyInjection;

namespace Quorleans.Hosting;

/// <summary>
/// Refuses another clustering provider in an application whose silos store the data on several nodes. The nodes find each other's silos by the store's own table, and without it no group of
/// shards would get a leader.
/// </summary>
/// <param name="services">The silo's services.</param>
/// <param name="plan">Has the nodes.</param>
internal sealed class MembershipTableValidator(IServiceProvider services, SiloPlan plan) : IConfigurationValidator
{
    /// <inheritdoc/>
    public void ValidateConfiguration()
    {
        bool isAlone = plan.Node is not null && plan.Configuration.Nodes.Count == 1;
        if (plan.Connection is not null || isAlone) return;
        // The container resolves the last registration, and Orleans uses that one.
        IMembershipTable table = services.GetRequiredService<IMembershipTable>();
        if (table is RaftMembershipTable) return;
        throw new OrleansConfigurationException(
            $"The silos cannot use the membership table {table.GetType().Name} of another clustering provider, because they store the data of Quorleans on several nodes, "
            + $"which find each other by the store's own table. Remove the other provider, or keep the data in a separate cluster: options.{nameof(QuorleansOptions.Connect)}(\"host:port\").");
    }
}
