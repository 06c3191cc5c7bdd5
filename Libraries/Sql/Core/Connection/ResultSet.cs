using System.Collections;
using System.Data.Common;
using System.Numerics;
using DuckDB.NET.Data;

namespace Quorleans.Sql;

/// <summary>The result of one statement, with the .NET types that its values get.</summary>
/// <remarks>
/// The driver returns an instant as a <see cref="DateTime"/> without a kind, which .NET takes for local time. It returns every sum of
/// integers as a <see cref="BigInteger"/>, which Dapper cannot convert.
/// </remarks>
internal sealed class ResultSet
{
    private readonly Type?[] _integers;
    private readonly bool[] _hasInstants;

    private ResultSet(DbDataReader reader) =>
        (Reader, _integers, _hasInstants) = (reader, new Type[reader.FieldCount], new bool[reader.FieldCount]);

    public DbDataReader Reader { get; private set; }

    /// <summary>Whether the driver's values need no change.</summary>
    public bool IsPlain => !_hasInstants.Contains(true) && _integers.All(static type => type is null);

    public static ResultSet Open(DuckDBCommand command, QueryCheck check, bool narrowsSums)
    {
        ResultSet result = new(command.ExecuteReader());
        string[]? described = null;
        for (int i = 0; i < result.Reader.FieldCount; i++)
        {
            string type = result.Reader.GetDataTypeName(i);
            if (narrowsSums && type == "HugeInt" && !check.Names("hugeint")) result._integers[i] = typeof(long);
            result._hasInstants[i] = type == "TimestampTz" || (type is "List" or "Array" or "Struct" or "Map"
                && (described ??= Describe(command, check)).ElementAtOrDefault(i)?.Contains("TIME ZONE", StringComparison.Ordinal) == true);
        }

        if (!result._integers.Contains(typeof(long))) return result;
        DapperIntegers.Register();

        // A column has one type for all rows, and a reader cannot go back. Only a statement that changes nothing can run twice.
        if (check.HasLongIntegers && check.IsQuery)
        {
            using (result.Reader) result.WidenIntegers();
            result.Reader = command.ExecuteReader();
        }

        return result;
    }

    public Type TypeOf(int ordinal) => _integers[ordinal] ?? Reader.GetFieldType(ordinal);

    public object ValueOf(int ordinal) => Reader.GetValue(ordinal) switch
    {
        BigInteger number when _integers[ordinal] == typeof(long) && number.GetBitLength() < 64 => (long)number,
        BigInteger number when _integers[ordinal] is not null && number.GetBitLength() < 96 => (decimal)number,
        var value => WithKind(ordinal, value),
    };

    /// <summary>Marks the instants in a value of a column as UTC.</summary>
    public T WithKind<T>(int ordinal, T value) => _hasInstants[ordinal] ? (T)AsUtc(value)! : value;

    private static string[] Describe(DuckDBCommand command, QueryCheck check) =>
        check.IsQuery ? [.. command.Connection!.Describe(check.Planned).Select(static column => column.Type)] : [];

    private static object? AsUtc(object? value)
    {
        if (value is IList list)
            for (int i = 0; i < list.Count; i++) list[i] = AsUtc(list[i]);
        if (value is IDictionary map)
            foreach (object key in (object[])[.. map.Keys]) map[key] = AsUtc(map[key]);
        return value is DateTime time ? DateTime.SpecifyKind(time, DateTimeKind.Utc) : value;
    }

    private void WidenIntegers()
    {
        while (Reader.Read())
        {
            for (int i = 0; i < _integers.Length; i++)
            {
                if (_integers[i] is not null && ValueOf(i) is (decimal or BigInteger) and var large)
                    _integers[i] = large is decimal ? typeof(decimal) : null;
            }
        }
    }
}
