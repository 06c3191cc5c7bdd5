using Quorleans.Providers.Indexes;
using Quorleans.Providers.Tests.Storage.Json;

namespace Quorleans.Providers.Tests.Indexes;

/// <summary>The first and the last time in other zones. No other test runs while the process has such a zone.</summary>
[Collection(nameof(ExtremeTimeTests))]
[CollectionDefinition(nameof(ExtremeTimeTests), DisableParallelization = true)]
public sealed class ExtremeTimeTests(Serializers serializers) : IClassFixture<Serializers>, IDisposable
{
    private static readonly string[] Zones = ["UTC", "Asia/Tokyo", "America/New_York", "Europe/Berlin", "Australia/Sydney"];
    private readonly string? _zone = Environment.GetEnvironmentVariable("TZ");

    public static MatrixTheoryData<string, string> Moves => new(Zones, Zones);

    public void Dispose() => SetZone(_zone);

    [Theory]
    [MemberData(nameof(Moves))]
    public void Time_KeepsItsValueAndItsEntry_InEveryZone(string writer, string reader)
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "TZ does not set the zone.");
        DateTime noon = new(2026, 1, 1, 12, 0, 0, DateTimeKind.Utc);
        DateTime[] times =
        [
            .. from kind in Enum.GetValues<DateTimeKind>()
               from time in (DateTime[])[DateTime.MinValue, DateTime.MaxValue]
               select DateTime.SpecifyKind(time, kind),
        ];
        Assert.All(times, time =>
        {
            SetZone(writer);
            Assert.Equal(writer == "UTC", TimeZoneInfo.Local.BaseUtcOffset == TimeSpan.Zero);
            BinaryData json = serializers.Own.Serialize((time, new Dictionary<int, DateTime?> { [0] = time, [1] = null }, new[] { noon }));
            string entry = IndexValue.Encode(time);
            SetZone(reader);
            var (read, map, others) = serializers.Own.Deserialize<(DateTime, Dictionary<int, DateTime?>, DateTime[])>(json);
            Assert.Equal((time, time.Kind, time, null), (read, read.Kind, map[0], map[1]));
            Assert.Equal((noon, DateTimeKind.Utc), (others[0], others[0].Kind));
            Assert.Equal(IndexValue.Encode(new DateTime(time.Ticks, DateTimeKind.Utc)), entry);
        });
    }

    private static void SetZone(string? zone)
    {
        Environment.SetEnvironmentVariable("TZ", zone);
        TimeZoneInfo.ClearCachedData();
    }
}
