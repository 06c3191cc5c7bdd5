using DuckDB.NET.Data;

// The CLI reads these lines: the build of the driver that the library belongs to, and the library for this platform.
string name = OperatingSystem.IsWindows() ? "duckdb.dll" : OperatingSystem.IsMacOS() ? "libduckdb.dylib" : "libduckdb.so";
string[] folders = ((string)AppContext.GetData("NATIVE_DLL_SEARCH_DIRECTORIES")!)
    .Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries);
using StreamWriter output = new(Console.OpenStandardOutput());
output.WriteLine(typeof(DuckDBConnection).Module.ModuleVersionId);
output.WriteLine(folders.Select(folder => Path.Combine(folder, name)).FirstOrDefault(File.Exists));
