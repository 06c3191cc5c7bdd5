using System.Data.Common;
using System.Runtime.InteropServices;
using System.Text.Json;
using DuckDB.NET.Data;

namespace Quorleans.Sql;

/// <summary>Opens DuckDB, and runs statements in it.</summary>
internal static class Engine
{
    private static readonly TimeSpan InterruptPause = TimeSpan.FromMilliseconds(50);

    /// <summary>Identifies the build of the driver, which needs its own native library.</summary>
    public static Guid Driver => typeof(DuckDBConnection).Module.ModuleVersionId;

    /// <exception cref="PlatformNotSupportedException">The library is missing for this platform, or would crash the process.</exception>
    public static void CheckPlatform()
    {
        string platform = RuntimeInformation.RuntimeIdentifier;
        if (platform.Contains("musl", StringComparison.Ordinal) || platform.StartsWith("alpine", StringComparison.Ordinal)
            || RuntimeInformation.ProcessArchitecture is not (Architecture.X64 or Architecture.Arm64))
            throw new PlatformNotSupportedException($"DuckDB does not run on {platform}. It needs x64 or arm64, and on Linux glibc.");
    }

    /// <summary>Opens a database that neither downloads nor loads an extension.</summary>
    public static DuckDBConnection Open(string file, GrainDatabaseOptions options, bool isReadOnly)
    {
        DbConnectionStringBuilder settings = new()
        {
            ["DataSource"] = file,
            ["autoinstall_known_extensions"] = "false",
            ["autoload_known_extensions"] = "false",
            ["access_mode"] = isReadOnly ? "READ_ONLY" : "READ_WRITE",
            ["memory_limit"] = $"{options.MemoryBytes >> 20}MiB",
            ["threads"] = options.Threads,
        };
        DuckDBConnection connection = new(settings.ConnectionString);
        connection.Open();
        return connection;
    }

    /// <summary>A name in SQL.</summary>
    public static string Name(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    /// <summary>A text in SQL.</summary>
    public static string Text(string text) => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";

    /// <summary>The text of an interval.</summary>
    public static string IntervalOf(TimeSpan span) =>
        FormattableString.Invariant($"{span.Days} days {span.Ticks % TimeSpan.TicksPerDay / TimeSpan.TicksPerMicrosecond} microseconds");

    /// <summary>Whether two different names are the same in SQL.</summary>
    public static bool DifferInCase(string one, string other) => one != other && one.Equals(other, StringComparison.OrdinalIgnoreCase);

    /// <summary>Takes a name that is not taken yet. SQL ignores case, and has no empty names.</summary>
    public static string TakeName(this HashSet<string> taken, string wanted)
    {
        string first = wanted.Length == 0 ? "_" : wanted.Replace('\0', '_'), name = first;
        for (int number = 2; !taken.Add(name.ToUpperInvariant()); number++) name = $"{first}_{number}";
        return name;
    }

    /// <summary>Runs our own statements, without the checks for those of users.</summary>
    /// <returns>The first value of the result.</returns>
    public static object? Run(this DbConnection connection, string sql)
    {
        using DuckDBCommand command = new(sql, (DuckDBConnection)connection);
        return command.ExecuteScalar();
    }

    /// <summary>The columns of a query's result.</summary>
    public static (string Name, string Type)[] Describe(this DbConnection connection, string query)
    {
        object? json = connection.Run($"select list([column_name, column_type])::json::varchar from (describe from query({Text(query)}))");
        return [.. JsonElement.Parse((string)json!).EnumerateArray().Select(static column => ($"{column[0]}", $"{column[1]}"))];
    }

    /// <summary>Calls <see cref="Run"/> on a thread of its own.</summary>
    public static Task<object?> RunAsync(this DbConnection connection, string sql, CancellationToken cancellationToken) =>
        connection.RunAsync(() => connection.Run(sql), cancellationToken);

    /// <summary>Runs a function on a thread of its own. The token interrupts its statements.</summary>
    public static async Task<T> RunAsync<T>(this DbConnection connection, Func<T> work, CancellationToken cancellationToken)
    {
        using DbCommand command = connection.CreateCommand();
        Task<T> run = Task.Factory.StartNew(work, cancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        await ((Task)run).WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // The engine forgets an interrupt that comes before a statement's start.
        while (!run.IsCompleted)
        {
            command.Cancel();
            await Task.WhenAny(run, Task.Delay(InterruptPause, CancellationToken.None));
        }

        if (run.Exception is not null) cancellationToken.ThrowIfCancellationRequested();
        return await run;
    }
}
