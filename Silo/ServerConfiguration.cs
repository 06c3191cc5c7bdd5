using System.Collections;
using System.Text.Json;
using Quorleans.Hosting;

namespace Quorleans.Silo;

/// <summary>
/// Creates the web application's builder, and reads the program's own settings for it: the section <c>Quorleans</c> of <c>appsettings.json</c>, beside the program and in the
/// working directory, and environment variables that begin with <c>Quorleans__</c>.
/// </summary>
/// <remarks>
/// Nothing else has an effect. The defaults of ASP.NET Core would also read <c>Kestrel</c>, <c>ASPNETCORE_URLS</c> and <c>Orleans</c>, which may belong to another program
/// on the machine and would open ports with administration on them.
/// </remarks>
internal static class ServerConfiguration
{
    private const string FileName = "appsettings.json", Logging = "Logging";
    private const string Variables = ServerOptions.Section + "__";

    /// <summary>Creates the builder.</summary>
    /// <exception cref="ClusterException">A file or a variable is wrong; the message is one line.</exception>
    public static WebApplicationBuilder CreateBuilder()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ApplicationName = "Quorleans.Silo", ContentRootPath = AppContext.BaseDirectory });
        builder.WebHost.UseKestrelCore();
        builder.Services.AddRouting();
        Dictionary<string, string?> settings = new(StringComparer.OrdinalIgnoreCase);
        string own = Path.GetFullPath(Path.Combine(AppContext.BaseDirectory, FileName)), local = Path.GetFullPath(FileName);
        Add(settings, ReadFile(own), isOwn: true);
        if (local != own) Add(settings, ReadFile(local), isOwn: false);
        foreach (DictionaryEntry variable in Environment.GetEnvironmentVariables())
            if (variable.Key is string name && name.StartsWith(Variables, StringComparison.OrdinalIgnoreCase)) AddVariable(settings, name, variable.Value as string);
        builder.Configuration.AddInMemoryCollection(settings);
        return builder;
    }

    /// <summary>Reads the options.</summary>
    /// <exception cref="ClusterException">A name is unknown, or a value is of the wrong kind; the message is one line.</exception>
    public static ServerOptions ReadOptions(IConfiguration configuration)
    {
        IConfigurationSection section = configuration.GetSection(ServerOptions.Section);
        if (SectionNames.FindProblem(section, typeof(ServerOptions)) is { } problem) throw Wrong($"The configuration is wrong: {problem}");
        if (OptionsSection.FindAmbiguousDuration(section) is { } duration) throw Wrong($"The configuration is wrong: {duration}");
        try
        {
            ServerOptions options = section.Get<ServerOptions>() ?? new ServerOptions();
            MapReduceOptions jobs = options.MapReduce;
            return options with { MapReduce = jobs with { InputRoots = Expand(jobs.InputRoots), OutputRoots = Expand(jobs.OutputRoots), AssemblyFolders = Expand(jobs.AssemblyFolders) } };
        }
        catch (InvalidOperationException e)
        {
            throw Wrong($"The configuration is wrong: {e.InnerException?.Message ?? e.Message}", e);
        }
    }

    private static string[] Expand(IReadOnlyList<string> folders) => [.. folders.Select(static folder => HomeFolder.Expand(folder, Environment.CurrentDirectory))];

    // A section Logging in another program's file does not apply here.
    private static void Add(Dictionary<string, string?> settings, IConfiguration file, bool isOwn)
    {
        IConfigurationSection section = file.GetSection(ServerOptions.Section);
        foreach ((string key, string? value) in section.AsEnumerable())
            if (key != ServerOptions.Section) settings[key] = value;
        if (!isOwn && !section.Exists()) return;
        foreach ((string key, string? value) in file.GetSection(Logging).AsEnumerable())
            if (key != Logging) settings[key] = value;
    }

    private static void AddVariable(Dictionary<string, string?> settings, string name, string? value)
    {
        // An empty value usually comes from an unset variable in a script. It must not remove a restriction.
        if (string.IsNullOrEmpty(value)) throw Wrong($"The environment variable {name} is empty. Give it a value, or remove it.");
        settings[name.Replace("__", ":", StringComparison.Ordinal)] = value;
    }

    private static IConfiguration ReadFile(string path)
    {
        try
        {
            if (!File.Exists(path)) return new ConfigurationBuilder().Build();
            ReadOnlyMemory<byte> text = TextBytes.ToUtf8(File.ReadAllBytes(path));
            return new ConfigurationBuilder().AddJsonStream(new MemoryStream(text.ToArray())).Build();
        }
        catch (Exception e) when (e is FormatException or JsonException or IOException or UnauthorizedAccessException)
        {
            JsonException? json = e as JsonException ?? e.InnerException as JsonException;
            string reason = json is null ? e.Message : $"line {(json.LineNumber ?? 0) + 1}: {json.Message.Split(" LineNumber:")[0]}";
            throw Wrong($"The configuration '{path}' cannot be read: {reason}", e);
        }
    }

    private static ClusterException Wrong(string message, Exception? cause = null) => new(ClusterError.Configuration, message.ReplaceLineEndings(" "), cause);
}
