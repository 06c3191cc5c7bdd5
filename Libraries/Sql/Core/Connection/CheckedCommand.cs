using System.Data;
using System.Data.Common;
using DuckDB.NET.Data;

namespace Quorleans.Sql;

/// <summary>Runs each statement of a command after its <see cref="QueryCheck"/>.</summary>
internal sealed class CheckedCommand : DuckDBCommand
{
    private volatile bool _isCancelled;

    /// <summary>Whether the result is the driver's reader, with its own types for sums and times.</summary>
    public bool HasDriversReader { get; init; }

    /// <summary>Whether Dapper runs the command. It sets a property of this name on each command that has one.</summary>
    /// <remarks>Dapper cannot convert a sum's <c>BigInteger</c>, whereas programs with plain ADO.NET unbox that type.</remarks>
    public bool BindByName { get; set; }

    // Each statement counts its positional parameters from one, so statements that have any must be prepared separately.
    private bool HasPositions =>
        Parameters.Cast<DbParameter>().Any(static parameter => parameter.ParameterName is null or "" or [>= '0' and <= '9', ..]);

    /// <inheritdoc/>
    public override void Cancel()
    {
        _isCancelled = true;
        base.Cancel();
    }

    /// <inheritdoc/>
    public override int ExecuteNonQuery()
    {
        if (Begin() is not { } database) return base.ExecuteNonQuery();
        return SqlText.Split(CommandText).Sum(statement => Run(database, statement, static (command, _) => command.ExecuteNonQuery()));
    }

    /// <inheritdoc/>
    public override object? ExecuteScalar()
    {
        using DbDataReader reader = ExecuteDbDataReader(CommandBehavior.Default);
        return reader.Read() ? reader.GetValue(0) : null;
    }

    /// <inheritdoc/>
    protected override DbDataReader ExecuteDbDataReader(CommandBehavior behavior)
    {
        if (Begin() is not { } database) return base.ExecuteDbDataReader(behavior);
        if (HasDriversReader || UseStreamingMode) return Run(database, CommandText, (command, _) => command.ExecuteReader(behavior));

        // A statement may use a table that the one before it creates, so each is checked when its turn comes.
        Queue<string> statements = new(SqlText.Split(CommandText));
        bool closes = behavior == CommandBehavior.CloseConnection; // Beside other flags, the driver ignores this one.

        // A program with plain ADO.NET may cast the reader to the driver's class, so it gets another one only where that is needed.
        bool mayRunWhole = !BindByName && (statements.Count == 1 ? closes : !HasPositions);
        if (mayRunWhole && statements.All(statement => IsQueryWithoutInstants(database, statement)))
            return Run(database, CommandText, (command, _) => command.ExecuteReader(behavior));
        ResultSet first = Next()!;
        return statements.Count == 0 && first.IsPlain && !closes ? first.Reader : new ResultReader(first, Next, closes ? Connection : null);

        ResultSet? Next()
        {
            while (statements.TryDequeue(out string? statement))
            {
                ResultSet result = Run(database, statement, (command, check) => ResultSet.Open(command, check, narrowsSums: BindByName));
                if (result.Reader.FieldCount > 0 || statements.Count == 0) return result;
                result.Reader.Dispose();
            }

            return null;
        }
    }

    private GrainDatabase? Begin()
    {
        _isCancelled = false;
        return Connection is CheckedConnection { State: ConnectionState.Open } own ? own.Owner : null;
    }

    private bool IsQueryWithoutInstants(GrainDatabase database, string statement)
    {
        QueryCheck check = new(database, database.Warn);
        check.Prepare(statement, [.. Parameters.Cast<DbParameter>()]);
        return check.IsQuery
            && !Connection!.Describe(check.Planned).Any(static column => column.Type.Contains("TIME ZONE", StringComparison.Ordinal));
    }

    private T Run<T>(GrainDatabase database, string statement, Func<DuckDBCommand, QueryCheck, T> execute)
    {
        QueryCheck check = new(database, database.Warn);
        using DuckDBCommand command = new(check.Prepare(statement, [.. Parameters.Cast<DbParameter>()]), (DuckDBConnection)Connection!);
        command.UseStreamingMode = UseStreamingMode;
        foreach ((string name, DbParameter given) in check.Arguments)
            command.Parameters.Add(new DuckDBParameter(name, given.DbType, given.Value));

        // The engine forgets an interrupt that comes between two statements.
        if (_isCancelled) throw new OperationCanceledException();
        T result = execute(command, check);
        check.Succeeded();
        return result;
    }
}
