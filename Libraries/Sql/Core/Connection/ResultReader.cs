using System.Collections;
using System.Data;
using System.Data.Common;
using System.Globalization;

namespace Quorleans.Sql;

/// <summary>Reads the results of a command with the types of <see cref="ResultSet"/>.</summary>
/// <param name="current">The first result.</param>
/// <param name="next">Runs statements up to the next result; returns null after the last.</param>
/// <param name="closed">The connection to close with the reader, or null.</param>
internal sealed class ResultReader(ResultSet current, Func<ResultSet?> next, DbConnection? closed) : DbDataReader
{
    public override int Depth => 0;

    public override int FieldCount => Reader.FieldCount;

    public override bool HasRows => Reader.HasRows;

    public override bool IsClosed => Reader.IsClosed;

    public override int RecordsAffected => Reader.RecordsAffected;

    private DbDataReader Reader => current.Reader;

    public override object this[int ordinal] => GetValue(ordinal);

    public override object this[string name] => GetValue(GetOrdinal(name));

    public override bool Read() => Reader.Read();

    public override bool NextResult()
    {
        if (next() is not { } following) return false;
        Reader.Dispose();
        current = following;
        return FieldCount > 0;
    }

    public override void Close()
    {
        if (IsClosed) return;
        Reader.Close();
        if (closed?.State == ConnectionState.Open) closed.Close();
    }

    public override Type GetFieldType(int ordinal) => current.TypeOf(ordinal);

    public override object GetValue(int ordinal) => current.ValueOf(ordinal);

    public override int GetValues(object[] values)
    {
        int count = Math.Min(values.Length, FieldCount);
        for (int i = 0; i < count; i++) values[i] = GetValue(i);
        return count;
    }

    public override T GetFieldValue<T>(int ordinal) =>
        typeof(T) == typeof(object) ? (T)GetValue(ordinal)
        : default(T) is IConvertible && GetFieldType(ordinal) != Reader.GetFieldType(ordinal)
            ? (T)Convert.ChangeType(GetValue(ordinal), typeof(T), CultureInfo.InvariantCulture)
        : current.WithKind(ordinal, Reader.GetFieldValue<T>(ordinal));

    public override DateTime GetDateTime(int ordinal) => GetFieldValue<DateTime>(ordinal);

    public override DataTable GetSchemaTable()
    {
        DataTable schema = Reader.GetSchemaTable()!;
        for (int i = 0; i < FieldCount; i++) schema.Rows[i][SchemaTableColumn.DataType] = GetFieldType(i);
        return schema;
    }

    public override IEnumerator GetEnumerator() => new DbEnumerator(this, closed is not null);

    public override int GetOrdinal(string name) => Reader.GetOrdinal(name);

    public override string GetName(int ordinal) => Reader.GetName(ordinal);

    public override string GetDataTypeName(int ordinal) => Reader.GetDataTypeName(ordinal);

    public override bool IsDBNull(int ordinal) => Reader.IsDBNull(ordinal);

    public override bool GetBoolean(int ordinal) => Reader.GetBoolean(ordinal);

    public override byte GetByte(int ordinal) => Reader.GetByte(ordinal);

    public override char GetChar(int ordinal) => Reader.GetChar(ordinal);

    public override short GetInt16(int ordinal) => Reader.GetInt16(ordinal);

    public override int GetInt32(int ordinal) => Reader.GetInt32(ordinal);

    public override long GetInt64(int ordinal) => Reader.GetInt64(ordinal);

    public override float GetFloat(int ordinal) => Reader.GetFloat(ordinal);

    public override double GetDouble(int ordinal) => GetFieldValue<double>(ordinal);

    public override decimal GetDecimal(int ordinal) => GetFieldValue<decimal>(ordinal);

    public override Guid GetGuid(int ordinal) => Reader.GetGuid(ordinal);

    public override string GetString(int ordinal) => Reader.GetString(ordinal);

    public override Stream GetStream(int ordinal) => Reader.GetStream(ordinal);

    public override object GetProviderSpecificValue(int ordinal) => Reader.GetProviderSpecificValue(ordinal);

    public override Type GetProviderSpecificFieldType(int ordinal) => Reader.GetProviderSpecificFieldType(ordinal);

    public override long GetBytes(int ordinal, long dataOffset, byte[]? buffer, int bufferOffset, int length) =>
        Reader.GetBytes(ordinal, dataOffset, buffer, bufferOffset, length);

    public override long GetChars(int ordinal, long dataOffset, char[]? buffer, int bufferOffset, int length) =>
        Reader.GetChars(ordinal, dataOffset, buffer, bufferOffset, length);
}
