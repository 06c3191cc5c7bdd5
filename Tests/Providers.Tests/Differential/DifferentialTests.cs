using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Orleans.TestingHost;
using Quorleans.Providers.Tests.Guest;
using Quorleans.Tests.Shared;

namespace Quorleans.Providers.Tests.Differential;

/// <summary>
/// A state without outbox and inbox behaves as on Orleans' memory storage. <c>QUORLEANS_DIFFERENTIAL_MINUTES</c> runs random seeds for that
/// time, and <c>QUORLEANS_DIFFERENTIAL_SEED</c> sets the first seed.
/// </summary>
[Slow]
public sealed class DifferentialTests(ITestOutputHelper output)
{
    /// <summary>Whether the application registers a factory of states, before or after the store.</summary>
    public enum OwnFactory { None, Before, After }

    private enum Store { Memory, Quorleans, QuorleansWithStreams }

    [Theory]
    [InlineData(OwnFactory.None)]
    [InlineData(OwnFactory.Before)]
    [InlineData(OwnFactory.After)]
    public async Task GeneratedPrograms_GiveTheResultsOfMemoryStorage(OwnFactory factory)
    {
        await using InProcessTestCluster memory = await StartAsync(Store.Memory, factory),
            plain = await StartAsync(Store.Quorleans, factory), streams = await StartAsync(Store.QuorleansWithStreams, factory);
        Stage[] stages = [.. new[] { memory, plain, streams }.Select(static one => one.Silos[0].ServiceProvider.GetService<Stage>()!)];
        TimeSpan duration = TimeSpan.FromMinutes(Setting("MINUTES") ?? 0) / Enum.GetValues<OwnFactory>().Length;
        int first = Setting("SEED") ?? (duration > TimeSpan.Zero ? Random.Shared.Next(1 << 30) : 10_000 * (int)factory), seed = first;
        for (long start = Stopwatch.GetTimestamp(); seed < first + Depth.Of(240) || Stopwatch.GetElapsedTime(start) < duration; seed++)
        {
            Script script = Script.Generate(seed);
            string repeat = $"Repeat it with QUORLEANS_DIFFERENTIAL_SEED={seed}.";
            Task<string[][]> playing = Task.WhenAll(stages.Select(stage => stage.PlayAsync(script))).WaitAsync(Eventually.Timeout);
            if (await Record.ExceptionAsync(() => playing) is { } failure) Assert.Fail($"The program has failed. {repeat}\n{failure}");
            string[][] results = await playing;
            foreach (Store store in (Store[])[Store.Quorleans, Store.QuorleansWithStreams])
                if (FindDifference(results[0], results[(int)store]) is { } text) Assert.Fail($"{store} differs. {repeat}\n{text}");
        }

        output.WriteLine($"The {seed - first} programs from seed {first} gave equal results.");
    }

    private static string? FindDifference(string[] expected, string[] actual)
    {
        int same = expected.AsSpan().CommonPrefixLength(actual);
        return same == Math.Max(expected.Length, actual.Length) ? null : string.Join(
            '\n', [.. expected[..same], $"EXPECTED {expected.ElementAtOrDefault(same)}", $"ACTUAL   {actual.ElementAtOrDefault(same)}"]);
    }

    private static int? Setting(string name) => Environment.GetEnvironmentVariable($"QUORLEANS_DIFFERENTIAL_{name}") is { Length: > 0 } text
        ? int.Parse(text, CultureInfo.InvariantCulture)
        : null;

    private static Task<InProcessTestCluster> StartAsync(Store store, OwnFactory factory) => TestSilos.StartAsync(1, silo =>
    {
        silo.Services.AddSingleton(services => new Stage(services.GetRequiredService<IGrainFactory>(), factory != OwnFactory.None))
            .AddKeyedSingleton<IGrainStorageSerializer, LoggingSerializer>("own")
            .AddKeyedSingleton<IGrainStorageSerializer, OrleansGrainStorageSerializer>("binary");
        if (factory == OwnFactory.Before) silo.Services.AddScoped<IPersistentStateFactory, TenantStateFactory>();
        if (store == Store.Memory) silo.AddMemoryGrainStorageAsDefault().AddMemoryGrainStorage("own").AddMemoryGrainStorage("binary");
        else silo.UseQuorleans().AddQuorleansGrainStorage("own").AddQuorleansGrainStorage("binary", one => one.DeleteStateOnClear = true);
        if (store == Store.QuorleansWithStreams) silo.AddQuorleansStreams("shop");
        if (factory == OwnFactory.After) silo.Services.AddScoped<IPersistentStateFactory, TenantStateFactory>();
    });
}
