using System.ComponentModel;
using System.Globalization;
using System.Reflection;

namespace Quorleans.MapReduce;

/// <summary>Creates a typed record of a task's current one.</summary>
internal abstract class RecordBinder<T>
{
    public abstract T Read(ReadOnlySpan<byte> record, IMapTaskContext context);

    /// <summary>By a codec where there is one; a <see cref="Row"/> as it is; everything else from fields of the same names.</summary>
    public static RecordBinder<T> Create(ICodec<T>? codec)
    {
        if (codec is null && typeof(T) == typeof(Row)) return (RecordBinder<T>)(object)new RowBinder();
        return codec is null && !Codecs.Has<T>() ? new ObjectBinder<T>() : new CodecBinder<T>(codec ?? Codecs.For<T>());
    }
}

internal sealed class CodecBinder<T>(ICodec<T> codec) : RecordBinder<T>
{
    public override T Read(ReadOnlySpan<byte> record, IMapTaskContext context) => codec.Read(record);
}

internal sealed class RowBinder : RecordBinder<Row>
{
    public override Row Read(ReadOnlySpan<byte> record, IMapTaskContext context) => context.Row;
}

/// <summary>
/// Calls the type's longest constructor with the fields that have its parameters' names. Case, blanks, dashes and underscores do not count: the column
/// "Unit price" is for <c>unitPrice</c>.
/// </summary>
internal sealed class ObjectBinder<T> : RecordBinder<T>
{
    private static readonly ConstructorInfo Constructor = typeof(T).GetConstructors().MaxBy(static constructor => constructor.GetParameters().Length) is { } longest && longest.GetParameters().Length > 0
        ? longest
        : throw new NotSupportedException($"{typeof(T)} has no codec and no constructor whose parameters could be fields of a record; give the job an InputCodec, or read {nameof(Row)}s");

    private static readonly ParameterInfo[] Parameters = Constructor.GetParameters();
    private static readonly ConstructorInvoker Invoker = ConstructorInvoker.Create(Constructor);
    private readonly object?[] _values = new object?[Parameters.Length];
    private int[] _columns = [];

    // The names for which the columns were found; null before the first record.
    private string[]? _names;

    public override T Read(ReadOnlySpan<byte> record, IMapTaskContext context)
    {
        Row row = context.Row;
        if (_names is null || !_names.SequenceEqual(row.Names)) (_columns, _names) = (FindColumns(row.Names), [.. row.Names]);
        for (int i = 0; i < Parameters.Length; i++) _values[i] = ValueOf(Parameters[i], _columns[i] >= 0 && _columns[i] < row.Count ? row[_columns[i]] : "");
        return (T)Invoker.Invoke(_values.AsSpan());
    }

    private static int[] FindColumns(IReadOnlyList<string> names)
    {
        int[] columns = new int[Parameters.Length];
        string[] plain = [.. names.Select(Plain)];
        for (int i = 0; i < Parameters.Length; i++)
        {
            columns[i] = FindColumn(Parameters[i].Name!, names, plain);

            // Fields without names are taken in their order.
            if (names.Count == 0) columns[i] = i;
            else if (columns[i] < 0 && !Parameters[i].HasDefaultValue && !IsNullable(Parameters[i].ParameterType))
                throw new FormatException($"there is no field for {Parameters[i].Name} of {typeof(T).Name}; there are {string.Join(", ", names)}");
        }

        return columns;
    }

    // If several columns match, such as "id" and "_id", the one that is spelt like the parameter wins.
    private static int FindColumn(string parameter, IReadOnlyList<string> names, string[] plain)
    {
        string wanted = Plain(parameter);
        int[] alike = [.. Enumerable.Range(0, plain.Length).Where(i => plain[i] == wanted)];
        if (alike.Length < 2) return alike is [int only] ? only : -1;
        if (Array.FindAll(alike, i => names[i].Equals(parameter, StringComparison.OrdinalIgnoreCase)) is [int same]) return same;
        string all = string.Join(", ", alike.Select(i => names[i]));
        throw new FormatException($"several fields fit {parameter} of {typeof(T).Name}: {all}; rename one, or read {nameof(Row)}s");
    }

    private static object? ValueOf(ParameterInfo parameter, string text)
    {
        Type type = Nullable.GetUnderlyingType(parameter.ParameterType) ?? parameter.ParameterType;
        if (type == typeof(string)) return text;
        bool isEmpty = type == typeof(char) ? text.Length == 0 : string.IsNullOrWhiteSpace(text);
        if (isEmpty && parameter.HasDefaultValue) return parameter.DefaultValue;
        if (isEmpty && IsNullable(parameter.ParameterType)) return null;

        // The converters would return the year 1 for an empty date, and 2 January for 01.02.2026.
        if (isEmpty) throw new FormatException($"the field {parameter.Name} is no {type.Name}: it is empty; make the parameter nullable");
        if (IsDate(type) && text.Trim().Split('.') is [{ Length: 1 or 2 }, { Length: 1 or 2 }, _, ..])
            throw new FormatException($"the date \"{text}\" in the field {parameter.Name} may begin with the day; read it as a string");
        try
        {
            return TypeDescriptor.GetConverter(type).ConvertFromString(null, CultureInfo.InvariantCulture, text);
        }
        catch (Exception e) when (e is ArgumentException or FormatException or NotSupportedException or OverflowException)
        {
            throw new FormatException($"the field {parameter.Name} is no {type.Name}: \"{text}\"", e);
        }
    }

    private static bool IsDate(Type type) => type == typeof(DateOnly) || type == typeof(DateTime) || type == typeof(DateTimeOffset);

    private static bool IsNullable(Type type) => !type.IsValueType || Nullable.GetUnderlyingType(type) is not null;

    private static string Plain(string name) => string.Concat(name.Where(char.IsLetterOrDigit)).ToUpperInvariant();
}
