using System.Numerics;
using System.Runtime.CompilerServices;
using System.Text;

namespace Quorleans.MapReduce;

/// <summary>The layouts of single values.</summary>
internal static class ScalarLayouts
{
    /// <summary>The layout of a type's values other than null; null if it is no single value.</summary>
    public static Layout? Find(Type type)
    {
        if (type.IsEnum)
            return new MappedLayout<object, object>(Find(type.GetEnumUnderlyingType())!, static e => e, n => Enum.ToObject(type, n));
        if (type == typeof(string))
            return new MappedLayout<string, byte[]>(new BytesLayout(), Encoding.UTF8.GetBytes, Encoding.UTF8.GetString);
        if (type == typeof(bool)) return AsInteger<bool, byte>(Convert.ToByte, Convert.ToBoolean);
        if (type == typeof(Guid))
            return new MappedLayout<Guid, byte[]>(new BytesLayout(), static id => id.ToByteArray(true), static id => new Guid(id, true));
        return FindNumber(type) ?? FindTime(type);
    }

    private static Layout? FindNumber(Type type)
    {
        if (type == typeof(decimal)) return new DecimalLayout();
        if (type == typeof(double)) return new DoubleLayout();
        if (type == typeof(float)) return new MappedLayout<float, double>(new DoubleLayout(), static n => n, static n => (float)n);
        if (type == typeof(Half)) return new MappedLayout<Half, double>(new DoubleLayout(), static n => (double)n, static n => (Half)n);
        bool isInteger = Type.GetTypeCode(type) is >= TypeCode.Char and <= TypeCode.UInt64
            || type == typeof(Int128) || type == typeof(UInt128);
        return isInteger ? (Layout)Activator.CreateInstance(typeof(IntegerLayout<>).MakeGenericType(type))! : null;
    }

    private static Layout? FindTime(Type type)
    {
        if (type == typeof(DateOnly)) return AsInteger<DateOnly, int>(static day => day.DayNumber, DateOnly.FromDayNumber);
        if (type == typeof(TimeOnly)) return AsInteger<TimeOnly, long>(static time => time.Ticks, static ticks => new TimeOnly(ticks));
        if (type == typeof(TimeSpan)) return AsInteger<TimeSpan, long>(static span => span.Ticks, TimeSpan.FromTicks);
        if (type == typeof(DateTime)) return new DateTimeLayout();
        return type == typeof(DateTimeOffset) ? new DateTimeOffsetLayout() : null;
    }

    private static MappedLayout<T, TInteger> AsInteger<T, TInteger>(Func<T, TInteger> store, Func<TInteger, T> restore)
        where TInteger : IBinaryInteger<TInteger>, IMinMaxValue<TInteger> => new(new IntegerLayout<TInteger>(), store, restore);
}

/// <summary>Big-endian, with the sign bit inverted, so that negative numbers sort first.</summary>
internal sealed class IntegerLayout<T> : Layout
    where T : IBinaryInteger<T>, IMinMaxValue<T>
{
    public static void Put(T number, LayoutWriter to) =>
        to.Buffer.Advance((number ^ T.MinValue).WriteBigEndian(to.Buffer.GetSpan(Unsafe.SizeOf<T>())));

    public static T Take(ref LayoutReader from) => T.ReadBigEndian(from.Take(Unsafe.SizeOf<T>()), T.IsZero(T.MinValue)) ^ T.MinValue;

    public override void Write(object? value, LayoutWriter to) => Put((T)value!, to);

    public override object Read(ref LayoutReader from) => Take(ref from);
}

internal sealed class BytesLayout : Layout
{
    public override void Write(object? value, LayoutWriter to) => PairCodec.WriteFirst((byte[])value!, to.Buffer);

    public override object Read(ref LayoutReader from) => PairCodec.ReadFirst(from.Take(PairCodec.EndOfFirst(from.Rest)));
}

internal sealed class DoubleLayout : Layout
{
    public override bool HasVariants => true;

    public override void Write(object? value, LayoutWriter to) =>
        (to.IsKey ? Codecs.DoubleKeys : Codecs.Doubles).Write((double)value!, to.Buffer);

    public override object Read(ref LayoutReader from) => Codecs.Doubles.Read(from.Take(sizeof(double)));
}

internal sealed class DateTimeLayout : Layout
{
    public override bool HasVariants => true;

    public override void Write(object? value, LayoutWriter to)
    {
        DateTime time = (DateTime)value!;
        IntegerLayout<long>.Put(time.Ticks, to);
        if (!to.IsKey) to.Byte((int)time.Kind);
    }

    public override object Read(ref LayoutReader from) =>
        new DateTime(IntegerLayout<long>.Take(ref from), from.IsKey ? DateTimeKind.Utc : (DateTimeKind)from.Byte());
}

internal sealed class DateTimeOffsetLayout : Layout
{
    public override bool HasVariants => true;

    public override void Write(object? value, LayoutWriter to)
    {
        DateTimeOffset time = (DateTimeOffset)value!;
        IntegerLayout<long>.Put(time.UtcTicks, to);
        if (!to.IsKey) IntegerLayout<short>.Put((short)time.TotalOffsetMinutes, to);
    }

    public override object Read(ref LayoutReader from)
    {
        DateTimeOffset utc = new(IntegerLayout<long>.Take(ref from), TimeSpan.Zero);
        return from.IsKey ? utc : utc.ToOffset(TimeSpan.FromMinutes(IntegerLayout<short>.Take(ref from)));
    }
}

/// <summary>
/// A key is its whole part and its fraction, as two integers. A value is its four words, which do not sort, but are much faster to write.
/// </summary>
internal sealed class DecimalLayout : Layout
{
    private const int Words = 4;
    private const decimal UnitsInOne = 1e28m;

    public override bool HasVariants => true;

    public override void Write(object? value, LayoutWriter to)
    {
        decimal number = (decimal)value!;
        if (to.IsKey)
        {
            decimal whole = decimal.Truncate(number);
            IntegerLayout<Int128>.Put((Int128)whole, to);
            IntegerLayout<Int128>.Put((Int128)((number - whole) * UnitsInOne), to);
            return;
        }

        foreach (int word in decimal.GetBits(number)) IntegerLayout<uint>.Put((uint)word, to);
    }

    public override object Read(ref LayoutReader from)
    {
        if (from.IsKey)
        {
            decimal whole = (decimal)IntegerLayout<Int128>.Take(ref from);
            return whole + ((decimal)IntegerLayout<Int128>.Take(ref from) / UnitsInOne);
        }

        int[] words = new int[Words];
        for (int i = 0; i < Words; i++) words[i] = (int)IntegerLayout<uint>.Take(ref from);
        return new decimal(words);
    }
}
