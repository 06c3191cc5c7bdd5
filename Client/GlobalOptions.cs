using System.CommandLine;
using System.CommandLine.Parsing;
using Quorleans.Hosting;

namespace Quorleans.Client;

/// <summary>The options that every command takes.</summary>
internal sealed class GlobalOptions
{
    /// <summary>The gateways of the embedded cluster.</summary>
    public const string DefaultGateways = "127.0.0.1:30001,127.0.0.1:30002,127.0.0.1:30003";

    /// <summary>The address at which the embedded cluster's process accepts node commands.</summary>
    public const string DefaultHttp = "127.0.0.1:8080";

    public Option<string> Gateway { get; } = new("--gateway")
    {
        Description = "The cluster's gateways; one that answers is enough.",
        HelpName = "HOST:PORT[,...]",
        DefaultValueFactory = _ => DefaultGateways,
        Recursive = true,
    };

    public Option<string> Http { get; } = new("--http")
    {
        Description = "The HTTP address of the cluster's process, for node commands.",
        HelpName = "HOST:PORT",
        DefaultValueFactory = _ => DefaultHttp,
        Recursive = true,
    };

    public Option<string?> Config { get; } = new("--config")
    {
        Description = "The configuration file of a cluster of processes, with the addresses of its nodes.",
        HelpName = "FILE",
        Recursive = true,
    };

    public Option<string?> ClusterId { get; } = new("--cluster-id")
    {
        Description = "The ClusterId of the application whose silos store the data, if it sets one.",
        HelpName = "ID",
        Recursive = true,
    };

    public Option<bool> Json { get; } = new("--json")
    {
        Description = "Print one JSON object a line.",
        Recursive = true,
    };

    public Option<double> Timeout { get; } = new("--timeout")
    {
        Description = "The deadline of each operation in seconds, 0.05 to 3600.",
        HelpName = "SECONDS",
        DefaultValueFactory = _ => 10,
        Recursive = true,
    };

    public GlobalOptions()
    {
        Gateway.Validators.Add(result => Check(result, text => Endpoint.TryParseList(text, out _, out string? problem) ? null : problem));
        Http.Validators.Add(result => Check(result, text => Endpoint.TryParse(text, out _, out string? problem) ? null : problem));
        Timeout.InRange(0.05, 3600);
        foreach (Option<string> option in (Option<string>[])[Gateway, Http])
            option.Validators.Add(result =>
            {
                if (!result.Implicit && result.GetResult(Config) is { Implicit: false }) result.AddError($"{option.Name}: --config already names the nodes' addresses.");
            });
    }

    /// <summary>Makes the options of a command line the defaults of the console's lines.</summary>
    public void TakeDefaults(ParseResult parsed)
    {
        string gateway = parsed.GetRequiredValue(Gateway);
        string http = parsed.GetRequiredValue(Http);
        double timeout = parsed.GetRequiredValue(Timeout);
        bool json = parsed.GetValue(Json);
        string? config = parsed.GetValue(Config);
        string? clusterId = parsed.GetValue(ClusterId);
        Gateway.DefaultValueFactory = _ => gateway;
        Http.DefaultValueFactory = _ => http;
        Timeout.DefaultValueFactory = _ => timeout;
        Json.DefaultValueFactory = _ => json;
        Config.DefaultValueFactory = _ => config;
        ClusterId.DefaultValueFactory = _ => clusterId;
    }

    /// <summary>The configuration file of the cluster that a command line names. A line of the console with addresses does not inherit the file with which the console was started.</summary>
    /// <returns>Null if the line names addresses, or nothing.</returns>
    public string? ConfigOf(ParseResult parsed) => IsGiven(parsed, Gateway) || IsGiven(parsed, Http) ? null : parsed.GetValue(Config);

    /// <summary>The HTTP address of the cluster that a command line names without <see cref="Config"/>.</summary>
    /// <exception cref="ClientException">The line has only gateways.</exception>
    public string HttpOf(ParseResult parsed) => AddressOf(parsed, Http, Gateway);

    /// <summary>The options of the connection, from a command line.</summary>
    /// <exception cref="ClientException">The line has only an HTTP address.</exception>
    public ConnectOptions ConnectOptions(ParseResult parsed) => new()
    {
        Gateways = AddressOf(parsed, Gateway, Http),
        Config = ConfigOf(parsed),
        ClusterId = parsed.GetValue(ClusterId),
        Timeout = TimeSpan.FromSeconds(parsed.GetRequiredValue(Timeout)),
    };

    /// <summary>The file with the cluster's secret.</summary>
    public Option<string?> SecretFile { get; } = new("--secret-file")
    {
        Description = $"A file with the cluster's secret. Default: the secret of --config, or the variable {ClusterSecret.Variable}.",
        HelpName = "FILE",
        Recursive = true,
    };

    /// <summary>The secret that a command line, its configuration file or the environment names; null if there is none.</summary>
    /// <exception cref="ClientException">It is missing or too short.</exception>
    public ClusterSecret? SecretOf(ParseResult parsed)
    {
        try
        {
            return parsed.GetValue(SecretFile) is { } file ? ClusterSecret.ReadFile(file)
                : ConfigOf(parsed) is { } config ? ClusterConfigurationFile.Read(config).Secret
                : Environment.GetEnvironmentVariable(ClusterSecret.Variable) is { Length: > 0 } text
                    ? ClusterSecret.Parse(text, $"The variable {ClusterSecret.Variable}")
                : null;
        }
        catch (ClusterException e)
        {
            throw ClientException.Usage(e.Message);
        }
    }

    /// <summary>The largest value that the cluster takes.</summary>
    public int MaxValueBytes(ParseResult parsed) => ConfigOf(parsed) is { } config ? ReadConfiguration(config).MaxValueBytes : KeyValue.KeyValueLimits.Default.MaxValueBytes;

    /// <summary>Reads the file of <see cref="Config"/>.</summary>
    /// <exception cref="ClientException">It is missing or wrong.</exception>
    public static ClusterConfiguration ReadConfiguration(string path)
    {
        try
        {
            ClusterConfiguration configuration = ClusterConfigurationFile.Read(path);
            // Report a missing file now. Later it would look like a cluster that does not answer.
            if (configuration.Tls is not null) _ = configuration.OpenCertificates(TimeProvider.System);
            return configuration;
        }
        catch (ClusterException e)
        {
            throw ClientException.Usage(e.Message);
        }
    }

    // Without the check, a line that replaces only one of the two addresses would use the default one, which belongs to another cluster.
    private string AddressOf(ParseResult parsed, Option<string> needed, Option<string> other) =>
        parsed.GetValue(Config) is { } config && IsGiven(parsed, other) && !IsGiven(parsed, needed)
            ? throw ClientException.Usage($"{other.Name} replaces --config {config}, with which the console was started; this command needs {needed.Name}, too")
            : parsed.GetRequiredValue(needed);

    private static bool IsGiven(ParseResult parsed, Option option) => parsed.GetResult(option) is { Implicit: false };

    private static void Check(OptionResult result, Func<string, string?> problemOf)
    {
        // A missing value is the parser's own error.
        if (result.Tokens.Count == 1 && problemOf(result.Tokens[0].Value) is { } problem)
            result.AddError($"{result.Option.Name}: {problem}.");
    }
}
