using System.Buffers.Binary;
using System.Globalization;
using System.Text;

namespace Quorleans.Providers.Reminders;

/// <summary>The value under a reminder's key.</summary>
/// <remarks>
/// <code>
/// byte  format, 1
/// 8     StartAt, ticks of UTC
/// 8     Period, ticks
/// 4 + n type of the grain
/// 4 + n key of the grain
/// rest  name of the reminder, UTF-8
/// </code>
/// Numbers are little-endian. The key of the store repeats grain and name, but may hold hashes of them.
/// </remarks>
internal static class ReminderRow
{
    private const byte Format = 1;
    private const int FixedBytes = 1 + 2 * sizeof(long);

    /// <summary>Creates the value of a reminder.</summary>
    /// <param name="entry">The reminder.</param>
    /// <param name="lead">The time by which the clock of the reminder's start is ahead of the calendar.</param>
    public static byte[] Encode(ReminderEntry entry, TimeSpan lead = default)
    {
        ReadOnlySpan<byte> type = entry.GrainId.Type.AsSpan(), key = entry.GrainId.Key.AsSpan();
        byte[] name = Encoding.UTF8.GetBytes(entry.ReminderName);
        byte[] row = new byte[FixedBytes + 2 * sizeof(int) + type.Length + key.Length + name.Length];
        DateTime start = entry.StartAt.Kind == DateTimeKind.Local ? entry.StartAt.ToUniversalTime() : entry.StartAt;
        row[0] = Format;
        BinaryPrimitives.WriteInt64LittleEndian(row.AsSpan(1), start.AddClamped(-lead).Ticks);
        BinaryPrimitives.WriteInt64LittleEndian(row.AsSpan(1 + sizeof(long)), entry.Period.Ticks);
        name.CopyTo(Append(Append(row.AsSpan(FixedBytes), type), key));
        return row;
    }

    /// <summary>Reads the value of a reminder.</summary>
    /// <param name="value">The value.</param>
    /// <param name="version">Its version, which becomes the ETag.</param>
    /// <returns>The reminder; null if this version does not know the value's format.</returns>
    public static ReminderEntry? Decode(ReadOnlySpan<byte> value, long version)
    {
        if (value.Length < FixedBytes || value[0] != Format) return null;
        long start = BinaryPrimitives.ReadInt64LittleEndian(value[1..]), period = BinaryPrimitives.ReadInt64LittleEndian(value[(1 + sizeof(long))..]);
        ReadOnlySpan<byte> rest = value[FixedBytes..];
        if (start < 0 || start > DateTime.MaxValue.Ticks || !Take(ref rest, out ReadOnlySpan<byte> type) || !Take(ref rest, out ReadOnlySpan<byte> key)) return null;
        return new ReminderEntry
        {
            GrainId = new GrainId(new GrainType(type.ToArray()), new IdSpan(key.ToArray())),
            ReminderName = Encoding.UTF8.GetString(rest),
            StartAt = new DateTime(start, DateTimeKind.Utc),
            Period = new TimeSpan(period),
            ETag = version.ToString(CultureInfo.InvariantCulture),
        };
    }

    private static Span<byte> Append(Span<byte> row, ReadOnlySpan<byte> text)
    {
        BinaryPrimitives.WriteInt32LittleEndian(row, text.Length);
        text.CopyTo(row[sizeof(int)..]);
        return row[(sizeof(int) + text.Length)..];
    }

    private static bool Take(ref ReadOnlySpan<byte> rest, out ReadOnlySpan<byte> text)
    {
        text = default;
        int length = rest.Length < sizeof(int) ? -1 : BinaryPrimitives.ReadInt32LittleEndian(rest);
        if (length < 1 || length > rest.Length - sizeof(int)) return false;
        text = rest.Slice(sizeof(int), length);
        rest = rest[(sizeof(int) + length)..];
        return true;
    }
}
