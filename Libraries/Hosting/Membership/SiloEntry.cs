using System.Text.Json;
using Quorleans.KeyValue.Members;

namespace Quorleans.Hosting;

/// <summary>
/// Converts Orleans' membership entries to rows and back. A row contains ages instead of times, so that silos with different clocks read each other's times correctly.
/// </summary>
internal static class SiloEntry
{
    /// <summary>A silo's key in the table.</summary>
    public static string Key(SiloAddress silo) => silo.ToParsableString();

    /// <summary>The age of a time in milliseconds.</summary>
    public static long Age(DateTime time, DateTime now) =>
        Math.Clamp((long)(now - DateTime.SpecifyKind(time, DateTimeKind.Utc)).TotalMilliseconds, -MembersLimits.MaxAgeMs, MembersLimits.MaxAgeMs);

    /// <summary>The age of the latest sign of the silo, in milliseconds: its start, or a vote against it.</summary>
    public static long SignAge(MembershipEntry entry, DateTime now)
    {
        long age = Age(entry.StartTime, now);
        foreach ((_, DateTime vote) in entry.SuspectTimes ?? []) age = Math.Min(age, Age(vote, now));
        return age;
    }

    /// <summary>Copies an entry with another start time. The original belongs to Orleans and must not change.</summary>
    public static MembershipEntry StartingAt(MembershipEntry entry, DateTime start) => new()
    {
        SiloAddress = entry.SiloAddress, Status = entry.Status, SuspectTimes = entry.SuspectTimes, ProxyPort = entry.ProxyPort, HostName = entry.HostName, SiloName = entry.SiloName,
        RoleName = entry.RoleName, UpdateZone = entry.UpdateZone, FaultZone = entry.FaultZone, StartTime = start, IAmAliveTime = entry.IAmAliveTime,
    };

    /// <summary>Encodes the part of an entry that the table does not interpret.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="node">The node in the entry's row. The silo's name is written only if it differs.</param>
    /// <param name="now">The current time of this machine.</param>
    public static byte[] Encode(MembershipEntry entry, string node, DateTime now) => JsonSerializer.SerializeToUtf8Bytes(
        new EntryText(
            entry.ProxyPort, entry.HostName, entry.RoleName, entry.UpdateZone, entry.FaultZone, Age(entry.StartTime, now),
            [.. (entry.SuspectTimes ?? []).Select(vote => new VoteText(Key(vote.Item1), Age(vote.Item2, now)))], entry.SiloName == node ? null : entry.SiloName),
        PeerProtocol.Json);

    /// <summary>Decodes a row.</summary>
    /// <param name="row">The row.</param>
    /// <param name="logTimeMs">The log time at which it was read.</param>
    /// <param name="now">The current time of this machine.</param>
    /// <exception cref="InvalidDataException">The row does not contain a valid entry.</exception>
    public static MembershipEntry Decode(MembersRow row, long logTimeMs, DateTime now)
    {
        try
        {
            EntryText text = JsonSerializer.Deserialize<EntryText>(row.Entry.Span, PeerProtocol.Json) ?? throw new JsonException("it is null");
            long sinceMs = logTimeMs - row.WrittenMs;
            return new MembershipEntry
            {
                SiloAddress = SiloAddress.FromParsableString(row.Silo),
                SiloName = text.Name ?? row.Node,
                Status = (SiloStatus)row.Status,
                ProxyPort = text.Proxy,
                HostName = text.Host!,
                RoleName = text.Role!,
                UpdateZone = text.UpdateZone,
                FaultZone = text.FaultZone,
                StartTime = Ago(now, sinceMs + text.StartAge),
                IAmAliveTime = Ago(now, logTimeMs - row.AliveMs),
                SuspectTimes = [.. text.Votes.Select(vote => Tuple.Create(SiloAddress.FromParsableString(vote.Silo), Ago(now, sinceMs + vote.Age)))],
            };
        }
        catch (Exception cause) when (cause is JsonException or ArgumentException or FormatException or InvalidOperationException)
        {
            throw new InvalidDataException($"The row of silo {row.Silo} does not contain a valid membership entry: {cause.Message}", cause);
        }
    }

    private static DateTime Ago(DateTime now, long milliseconds)
    {
        double ticks = now.Ticks - ((double)milliseconds * TimeSpan.TicksPerMillisecond);
        if (ticks <= 0) return DateTime.SpecifyKind(DateTime.MinValue, DateTimeKind.Utc);
        return ticks >= DateTime.MaxValue.Ticks ? DateTime.SpecifyKind(DateTime.MaxValue, DateTimeKind.Utc) : now.AddMilliseconds(-milliseconds);
    }

    private sealed record EntryText(int Proxy, string? Host, string? Role, int UpdateZone, int FaultZone, long StartAge, IReadOnlyList<VoteText> Votes, string? Name = null);

    private sealed record VoteText(string Silo, long Age);
}
