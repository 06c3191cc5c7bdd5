using Microsoft.Extensions.DependencyInjection;

namespace Quorleans.Hosting;

/// <summary>Checks whether the cluster serves: the shard controller answers, and every group that owns shards has a leader.</summary>
public static class ServingGroups
{
    /// <summary>
    /// Checks from inside a silo whether the groups serve. The silo needs no node. If it uses a separate store, the method only checks
    /// whether that store answers.
    /// </summary>
    /// <param name="silo">The services of a silo that runs.</param>
    /// <returns>
    /// A short sentence for each group: whether it serves, or the problem. <c>Bad</c> also says if the silo's node has failed, has lost
    /// its votes with its disk, or has not caught up with its groups.
    /// </returns>
    public static async Task<(IReadOnlyList<string> Good, IReadOnlyList<string> Bad)> FindAsync(
        IServiceProvider silo, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(silo);
        bool judgesNode = silo.GetService<SiloPlan>()?.Profile.NeedsNodeToServe ?? true;
        Readiness readiness = await ReadinessSurvey.CheckAsync(silo, judgesNode, cancellationToken).ConfigureAwait(false);
        return (readiness.Good, readiness.Bad);
    }
}
