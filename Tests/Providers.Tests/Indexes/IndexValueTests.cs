using Quorleans.Providers.Indexes;

namespace Quorleans.Providers.Tests.Indexes;

/// <summary>The order and the equality of encoded values.</summary>
public sealed class IndexValueTests
{
    [Fact]
    public void Encoding_OfEachType_KeepsTheOrder()
    {
        AssertAscending("", "\0", " ", "!", "!!", "/", "A", "a", "a ", "a!", "ab", "y", "z", "z0", "{", "}", "é", "€", "😀");
        AssertAscending(long.MinValue, -256, -1, 0, 1, 9, 10, 256, long.MaxValue);
        AssertAscending(0UL, 1UL, (ulong)long.MaxValue + 1, ulong.MaxValue);
        AssertAscending(double.NaN, double.NegativeInfinity, -1e300, -1.5, -double.Epsilon, 0, double.Epsilon, 10, double.PositiveInfinity);
        AssertAscending(-1.5f, 0f, 0.1f, float.MaxValue);
        AssertAscending(decimal.MinValue, -10m, -9.99m, -1e-28m, 0m, 1e-28m, 9.99m, 10m, decimal.MaxValue);
        AssertAscending(false, true);
        AssertAscending('A', 'a', '€');
        AssertAscending((DayOfWeek)(-1), DayOfWeek.Sunday, DayOfWeek.Monday, DayOfWeek.Friday);
        AssertAscending(DateTime.MinValue, new DateTime(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc), DateTime.MaxValue);
        AssertAscending(new DateTimeOffset(2026, 1, 1, 9, 0, 0, TimeSpan.FromHours(9)), new(2026, 1, 1, 1, 0, 0, TimeSpan.Zero));
        AssertAscending(DateOnly.MinValue, new DateOnly(2026, 9, 30), new DateOnly(2026, 10, 1));
        AssertAscending(TimeOnly.MinValue, new TimeOnly(9, 0), new TimeOnly(10, 0));
        AssertAscending(TimeSpan.MinValue, TimeSpan.Zero, TimeSpan.FromDays(1));
        AssertAscending([.. Enumerable.Range(0, 200).Select(static _ => Guid.NewGuid()).Order()]);
    }

    [Fact]
    public void Encoding_OfEqualValues_IsEqual()
    {
        Assert.Equal(IndexValue.Encode(1.5m), IndexValue.Encode(1.500m));
        Assert.Equal(IndexValue.Encode(0.0), IndexValue.Encode(double.NegativeZero));
        DateTimeOffset noon = new(2026, 1, 1, 12, 0, 0, TimeSpan.Zero);
        Assert.Equal(IndexValue.Encode(noon), IndexValue.Encode(noon.ToOffset(TimeSpan.FromHours(2))));
    }

    [Fact]
    public void Encoding_OfStoredValues_NeverChanges() => Assert.Equal(
        ["a!20zC3zA9z7B", "7FFFFFFFFFFFFFFF", "BFF8000000000000", "8000000000000001"],
        new object[] { "a é{", -1, 1.5, true }.Select(IndexValue.Encode));

    [Fact]
    public void LongTexts_StayDistinct_AndAreNoBounds()
    {
        string start = new('€', 5000);
        Assert.NotEqual(IndexValue.Encode(start + "a"), IndexValue.Encode(start + "b"));
        Assert.InRange(IndexValue.Encode(start).Length, 0, 900);
        Assert.Throws<ArgumentException>(() => IndexValue.EncodeBound(start));
    }

    [Fact]
    public void Index_WithValuesOfAnotherType_IsRefused() => Assert.Contains(
        "System.Uri", Assert.Throws<NotSupportedException>(() => new GrainIndex<User, Uri>("uri", "user", "user", static _ => [])).Message);

    private static void AssertAscending<T>(params T[] values)
        where T : notnull
    {
        Assert.NotEmpty(IndexValue.NameOf(typeof(T)));
        string[] keys = [.. values.Select(static value => IndexValue.Encode(value) + IndexKeys.ValueEnd)];
        Assert.Equal(keys, keys.Distinct().Order(StringComparer.Ordinal));
        Assert.All(keys, static key => Assert.Matches("^[!-z]* $", key));
    }
}
