using System.Diagnostics;

namespace Quorleans.Benchmarks.Providers;

/// <summary>A grain that uses its state as fast as it can.</summary>
[Alias("quorleans.bench.IStateGrain")]
public interface IStateGrain : IGrainWithIntegerKey
{
    /// <summary>Repeatedly writes or reads the state.</summary>
    /// <param name="writes">Whether to write.</param>
    /// <param name="time">For how long.</param>
    /// <returns>How often.</returns>
    [Alias("Run")]
    Task<int> Run(bool writes, TimeSpan time);
}

/// <summary>The state: a few hundred bytes, as a shopping cart or a profile has.</summary>
[GenerateSerializer]
[Alias("quorleans.bench.Profile")]
public sealed class Profile
{
    /// <summary>A number that each write changes.</summary>
    [Id(0)]
    public int Visits { get; set; }

    /// <summary>Text.</summary>
    [Id(1)]
    public string Name { get; set; } = "Ada Lovelace";

    /// <summary>More text.</summary>
    [Id(2)]
    public List<string> Items { get; set; } = [.. Enumerable.Range(1, 8).Select(static i => $"item number {i}")];
}

/// <summary>The work, whatever the storage.</summary>
public abstract class StateGrain(IPersistentState<Profile> state) : Grain, IStateGrain
{
    /// <inheritdoc/>
    public async Task<int> Run(bool writes, TimeSpan time)
    {
        long start = Stopwatch.GetTimestamp();
        int count = 0;
        for (; Stopwatch.GetElapsedTime(start) < time; count++)
        {
            if (writes)
            {
                state.State.Visits++;
                await state.WriteStateAsync();
            }
            else
            {
                await state.ReadStateAsync();
            }
        }

        return count;
    }
}

/// <summary>Its state is in Quorleans.</summary>
[GrainType(Storages.Quorleans)]
public sealed class QuorleansStateGrain([PersistentState("profile", Storages.Quorleans)] IPersistentState<Profile> state) : StateGrain(state);

/// <summary>Its state is in Redis.</summary>
[GrainType(Storages.Redis)]
public sealed class RedisStateGrain([PersistentState("profile", Storages.Redis)] IPersistentState<Profile> state) : StateGrain(state);

/// <summary>The storages, whose names are also those of their grains' types.</summary>
internal static class Storages
{
    /// <summary>Ours.</summary>
    public const string Quorleans = "bench-quorleans";

    /// <summary>Ours with indexes. No grain uses it.</summary>
    public const string Indexed = "bench-indexes";

    /// <summary>Orleans' provider for Redis.</summary>
    public const string Redis = "bench-redis";
}
