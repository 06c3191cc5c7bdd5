using System.Text;
using Microsoft.Extensions.Time.Testing;
using Quorleans.Client;
using Quorleans.Providers.States;

namespace Quorleans.Archive.Tests;

/// <summary>Times as people type them, and differences as they read them.</summary>
public sealed class TextTests
{
    [Theory]
    [InlineData("14:05", "2026-10-25T13:05:00.000Z")]
    [InlineData("9:05:30", "2026-10-25T08:05:30.000Z")]
    [InlineData("23:50", "2026-10-24T21:50:00.000Z")]
    [InlineData("14:05 UTC", "2026-10-25T14:05:00.000Z")]
    [InlineData("10m ago", "2026-10-25T14:50:00.000Z")]
    [InlineData("2 Hours ago", "2026-10-25T13:00:00.000Z")]
    [InlineData("90 seconds ago", "2026-10-25T14:58:30.000Z")]
    [InlineData("2026-10-20", "2026-10-19T22:00:00.000Z")]
    [InlineData("2026-10-20 14:05:30", "2026-10-20T12:05:30.000Z")]
    [InlineData("2026-10-20 14:05:30 UTC", "2026-10-20T14:05:30.000Z")]
    [InlineData("2026-10-20T14:05:30.123Z", "2026-10-20T14:05:30.123Z")]
    [InlineData("2026-10-25T02:30-05:00", "2026-10-25T07:30:00.000Z")]
    [InlineData("2026-10-25T02:30:00+0200", "2026-10-25T00:30:00.000Z")]
    [InlineData("yesterday 14:05", "2026-10-24T12:05:00.000Z")]
    [InlineData("Yesterday at 11:50 pm UTC", "2026-10-24T23:50:00.000Z")]
    [InlineData("today 23:50", "2026-10-25T22:50:00.000Z")]
    [InlineData("2:05 PM", "2026-10-25T13:05:00.000Z")]
    [InlineData("2pm", "2026-10-25T13:00:00.000Z")]
    [InlineData("2026-10-20 12:05:30\u202fAM", "2026-10-19T22:05:30.000Z")]
    [InlineData("2026-10-20T14:05:30.999999999Z", "2026-10-20T14:05:30.999Z")]
    [InlineData("2026-10-20T14:05:30,123456789+02:00", "2026-10-20T12:05:30.123Z")]
    [InlineData("yesterday", "is not a time")]
    [InlineData("14", "is not a time")]
    [InlineData("2:30", "add an offset")]
    [InlineData("10m", "is not a time")]
    [InlineData("12/10/2026", "is not a time")]
    [InlineData("soon ago", "is not a duration")]
    public void Time_IsReadInTheLocalZone_OnTheDayOfAChangeOfTheClocks(string text, string expected)
    {
        DateTime two = new(1, 1, 1, 2, 0, 0), three = two.AddHours(1);
        TimeZoneInfo.AdjustmentRule summer = TimeZoneInfo.AdjustmentRule.CreateAdjustmentRule(
            DateTime.MinValue, DateTime.MaxValue.Date, TimeSpan.FromHours(1),
            TimeZoneInfo.TransitionTime.CreateFloatingDateRule(two, 3, 5, DayOfWeek.Sunday),
            TimeZoneInfo.TransitionTime.CreateFloatingDateRule(three, 10, 5, DayOfWeek.Sunday));
        FakeTimeProvider time = new(new DateTimeOffset(2026, 10, 25, 15, 0, 0, TimeSpan.Zero));
        time.SetLocalTimeZone(TimeZoneInfo.CreateCustomTimeZone("CET", TimeSpan.FromHours(1), "CET", "CET", "CEST", [summer]));
        if (expected.EndsWith('Z')) Assert.Equal(expected, TimeRange.FormatExactly(TypedTime.Parse(text, time).ToUnixTimeMilliseconds()));
        else Assert.Contains(expected, Assert.Throws<ClientException>(() => TypedTime.Parse(text, time)).Message);
    }

    [Theory]
    [InlineData("""{"A":1,"B":{"C":2}}""", """{"B":{"C":3},"D":null}""", "A 1 ; B.C 2 3; D  null")]
    [InlineData("""{"$id":"1","L":[1,2,3]}""", """{"$id":"7","L":[0,1,2,3]}""", "L[0]  0")]
    [InlineData("[1,2,3]", "[1,3]", "[1] 2 ")]
    [InlineData("""{"A":1}""", null, """ {"A":1} """)]
    [InlineData("\0binary", "\0other bytes", " (7 bytes) (12 bytes)")]
    [InlineData("""{"A":[]}""", """{"A":[]}""", "")]
    public void Difference_NamesEachValue(string before, string? after, string expected) => Assert.Equal(expected, string.Join(
        "; ",
        StateDifference.Find(Encoding.UTF8.GetBytes(before), after is null ? null : Encoding.UTF8.GetBytes(after))
            .Select(static one => $"{one.Path} {one.Before} {one.After}")));
}
