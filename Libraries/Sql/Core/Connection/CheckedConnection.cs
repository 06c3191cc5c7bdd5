using System.Data.Common;
using DuckDB.NET.Data;

namespace Quorleans.Sql;

/// <summary>The application's connection. It is the driver's class, so that an application can cast it to add functions.</summary>
internal sealed class CheckedConnection(GrainDatabase database, string settings) : DuckDBConnection(settings)
{
    public GrainDatabase Owner => database;

    /// <inheritdoc/>
    /// <remarks>The caller has cast the connection, and so expects the driver's own class of reader.</remarks>
    public override DuckDBCommand CreateCommand() => new CheckedCommand { Connection = this, HasDriversReader = true };

    /// <inheritdoc/>
    protected override DbCommand CreateDbCommand() => new CheckedCommand { Connection = this };
}
