using System.Diagnostics;
using System.Reflection;
using System.Runtime.InteropServices;
using System.Runtime.Loader;
using System.Text;
using Quorleans.Sql;

namespace Quorleans.Client.Sql;

/// <summary>Loads DuckDB's native library. It has five times the CLI's size, so it comes with a tool that prints its path.</summary>
internal static class EngineTool
{
    private static volatile bool _isLoaded;

    /// <summary>The CLI's own folder, and those of <c>PATH</c>.</summary>
    public static string?[] Folders =>
        [Path.GetDirectoryName(Environment.ProcessPath), .. (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)];

    /// <exception cref="ClientException">No folder has the tool in a fitting version.</exception>
    public static async Task LoadAsync(string?[] folders, CancellationToken cancellationToken)
    {
        if (_isLoaded) return;
        Engine.CheckPlatform();
        string name = OperatingSystem.IsWindows() ? "quorleans-sql-engine.exe" : "quorleans-sql-engine", state = "is not installed";
        foreach (string tool in folders.Select(folder => Path.Join(folder, name)).Where(Path.IsPathFullyQualified).Where(File.Exists))
        {
            using Process process =
                Process.Start(new ProcessStartInfo(tool) { RedirectStandardOutput = true, StandardOutputEncoding = Encoding.UTF8 })!;
            string[] lines = (await process.StandardOutput.ReadToEndAsync(cancellationToken)).Split(Environment.NewLine);
            state = $"of {tool} does not fit this version";
            if (lines is not [var driver, [_, ..] path, ..] || driver != Engine.Driver.ToString()) continue;
            nint library = NativeLibrary.Load(path);
            AssemblyLoadContext.Default.ResolvingUnmanagedDll += (_, wanted) => wanted == "duckdb" ? library : 0;
            _isLoaded = true;
            return;
        }

        string version = typeof(EngineTool).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion;
        throw new ClientException(
            $"the SQL engine {state}; run: dotnet tool install --global Quorleans.Sql.Engine --version {version.Split('+')[0]}");
    }
}
