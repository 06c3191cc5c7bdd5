using System.ComponentModel;
using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.MapReduce.Tasks;

/// <summary>Inputs that are keys of the store, <c>kv:PREFIX</c>, or grain states, <c>grains:TYPE</c>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class StoreInput
{
    /// <summary>Whether a job reads keys of the store.</summary>
    /// <exception cref="MapReduceException">It reads files, too.</exception>
    public static bool IsIn(JobSpec spec)
    {
        ArgumentNullException.ThrowIfNull(spec);
        int count = spec.Inputs.Count(static input => input.StartsWith(JobRules.StorePrefix, StringComparison.Ordinal));
        if (count > 0 && count < spec.Inputs.Count) throw new MapReduceException(JobFailure.Input, "a job reads the store or files, not both; run two jobs");
        return count > 0;
    }

    /// <summary>Whether a job reads grain states. Their records are JSON lines, which the format must fit.</summary>
    /// <exception cref="MapReduceException">It has other inputs, too, or a format for other records.</exception>
    internal static bool ReadsGrains(JobSpec spec)
    {
        ArgumentNullException.ThrowIfNull(spec);
        int count = spec.Inputs.Count(static input => input.StartsWith(JobRules.GrainsPrefix, StringComparison.Ordinal));
        if (count == 0) return false;
        if (count < spec.Inputs.Count)
            throw new MapReduceException(JobFailure.Input, "a job that reads grain states can have no other inputs; run two jobs");
        if (spec.Format is not (null or "jsonl" or "json" or "lines"))
            throw new MapReduceException(JobFailure.Input, $"grain states are JSON lines, not {spec.Format}; leave out the format");
        return true;
    }

    /// <summary>
    /// Gives a job that reads grain states the format <c>jsonl</c>, unless it names one. Other jobs are returned as they are.
    /// </summary>
    /// <exception cref="MapReduceException">As for <see cref="ReadsGrains"/>.</exception>
    internal static JobSpec WithFormat(JobSpec spec) => ReadsGrains(spec) ? spec with { Format = spec.Format ?? "jsonl" } : spec;

    /// <summary>The prefixes, in the order of the inputs. A prefix that begins with another prefix is omitted, so that each key is read once.</summary>
    public static IReadOnlyList<string> PrefixesOf(JobSpec spec)
    {
        ArgumentNullException.ThrowIfNull(spec);
        string[] prefixes = [.. spec.Inputs.Select(static input => input[JobRules.StorePrefix.Length..]).Distinct(StringComparer.Ordinal)];
        return [.. prefixes.Where(prefix => !prefixes.Any(other => other.Length < prefix.Length && prefix.StartsWith(other, StringComparison.Ordinal)))];
    }
}
