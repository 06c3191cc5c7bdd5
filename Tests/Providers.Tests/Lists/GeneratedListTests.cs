using Quorleans.Providers.Tests.Clusters;
using Quorleans.Providers.Tests.Indexes;

namespace Quorleans.Providers.Tests.Lists;

[Collection(nameof(ListsNode))]
[Slow]
public sealed class GeneratedListTests(OneNode node)
{
    // The terminators, markers and escapes of the encoding, their neighbours, and characters whose order differs in UTF-16.
    private static readonly string[] Letters =
        ["\0", "\t", " ", "!", "\"", "0", "1", "/", "a", "a", "a", "y", "z", "{", "}", "~", "é", "\uFB01", "😀"];

    [Fact]
    public async Task GeneratedLists_OfEachTypeAndDirection_EqualLinq()
    {
        foreach (int seed in ListRounds.Seeds())
        {
            Random random = new(seed);
            await CompareTextsAsync(random);
            await CompareNumbersAsync(random);
            await CompareTimesAsync(random);
        }
    }

    private async Task CompareTextsAsync(Random random)
    {
        string?[] texts = [null, "", "a", "a ", "aa", .. Enumerable.Range(0, 10).Select(_ => Text())];
        await new ListComparison<string?>(new Application(node), random, texts) { Queries = 60 }.RunAsync();
        await CompareAsync(random, () => GrainId.Create("t", "k" + Text()), GrainId.Create("t", "k"), GrainId.Create("t-", "k"));
        await CompareAsync(random, () => (char)random.Next(0xD800), '\0', 'a');
        await CompareAsync(random, () => Guid.Parse(random.GetHexString(32)), Guid.Empty, Guid.AllBitsSet);

        string Text() => string.Concat(random.GetItems(Letters, random.Next(1, 4)));
    }

    private async Task CompareNumbersAsync(Random random)
    {
        await CompareAsync(random, static () => true, false, false);
        await CompareAsync(random, () => (DayOfWeek)random.Next(7), (DayOfWeek)(-1));
        await CompareAsync(random, () => (sbyte)Bits(), sbyte.MinValue, sbyte.MaxValue);
        await CompareAsync(random, () => (byte)Bits(), byte.MinValue, byte.MaxValue);
        await CompareAsync(random, () => (short)Bits(), short.MinValue, short.MaxValue);
        await CompareAsync(random, () => (ushort)Bits(), ushort.MinValue, ushort.MaxValue);
        await CompareAsync(random, () => (int)Bits(), int.MinValue, 0, int.MaxValue);
        await CompareAsync(random, () => (uint)Bits(), uint.MinValue, uint.MaxValue);
        await CompareAsync(random, Bits, long.MinValue, -1, 0, long.MaxValue);
        await CompareAsync(random, () => (ulong)Bits(), ulong.MinValue, ulong.MaxValue);
        await CompareAsync(random, () => Bits() / 1e9f, float.NaN, float.NegativeInfinity, 0, float.MaxValue);
        await CompareAsync(random, () => Bits() / 1e9, double.NaN, double.NegativeZero, 0, double.Epsilon, double.PositiveInfinity);
        await CompareAsync(random, () => Bits() / 1e9m, decimal.MinValue, 1.5m, 1.50m, decimal.MaxValue);

        long Bits() => random.NextInt64(long.MinValue, long.MaxValue) >> random.Next(64);
    }

    private async Task CompareTimesAsync(Random random)
    {
        await CompareAsync(random, Time, DateTime.MinValue, DateTime.MaxValue);
        await CompareAsync(
            random, () => new DateTimeOffset(Time()).ToOffset(TimeSpan.FromHours(random.Next(-12, 13))), DateTimeOffset.MinValue);
        await CompareAsync(random, () => DateOnly.FromDateTime(Time()), DateOnly.MinValue, DateOnly.MaxValue);
        await CompareAsync(random, () => TimeOnly.FromDateTime(Time()), TimeOnly.MinValue, TimeOnly.MaxValue);
        await CompareAsync(random, () => Time() - Time(), TimeSpan.MinValue, TimeSpan.Zero, TimeSpan.MaxValue);

        DateTime Time() => DateTime.UnixEpoch.AddTicks(random.NextInt64(3 * TimeSpan.TicksPerDay));
    }

    private Task CompareAsync<T>(Random random, Func<T> next, params T[] edges)
        where T : struct
    {
        T?[] values = [null, .. edges, next(), next(), next(), next()];
        return new ListComparison<T?>(new Application(node), random, values).RunAsync();
    }
}
